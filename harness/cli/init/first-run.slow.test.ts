import { cpSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { CTRL_C, DRILLBOOK, openTerminal } from "../../../fixtures/helpers/live/real-terminal.ts";
import { createEditor } from "../../../fixtures/helpers/live/scripted-editor.ts";

const RUNBOOK = new URL("../../../fixtures/data/runbooks/etcd-restore.md", import.meta.url);

const MACHINES = String.raw`sed -i '
  /block: export/s/"?"/each member/
  /block: .*SNAP/s/"?"/n1/
  /block: sudo -E/s/"?"/n1, readOnly: true, retry: 1m/
  /block: \(mv\|systemctl\|etcdutl\)/s/"?"/each member/
  s/on: "?"/skip: only for reading/
  s/etcd-a: "?"/etcd-a: n1/; s/etcd-b: "?"/etcd-b: n2/; s/etcd-c: "?"/etcd-c: n3/' "$file"`;

const VALUES = String.raw`sed -i '
  s/11: "?"/11: $N1_ADDRESS/; s/12: "?"/12: $N2_ADDRESS/; s/13: "?"/13: $N3_ADDRESS/
  s/<NODE_NAME>: "?"/<NODE_NAME>: $NODE_NAME/; s/<NODE_IP>: "?"/<NODE_IP>: $NODE_ADDRESS/
  s/^values:/&\n  server.crt: client.crt\n  server.key: client.key/
  s/<TICKET>: "?"/<TICKET>: INC-1/' "$file"`;

test("takes a runbook from init through an editor to its verdict, with Ctrl-C in between", async (context) => {
  await programsOrSkip(context, "etcd", "etcdctl", "etcdutl");
  using project = mkdtempDisposableSync(join(tmpdir(), "drillbook-first-run-"));
  cpSync(RUNBOOK, join(project.path, "etcd-restore.md"));

  const editor = createEditor(project.path, MACHINES, "echo editing; exec sleep 600", VALUES);
  const openInit = () =>
    openTerminal([...DRILLBOOK, "init", "etcd-restore.md"], { cwd: project.path, env: editor.env });

  await using first = openInit();
  const reply = async (question: string, text: string): Promise<void> => {
    await first.waitFor(question);
    first.type(`${text}\r`);
    await first.waitFor("◇");
  };

  await first.chooseSeveral(
    "before-you-start",
    "1-pick-the-snapshot",
    "2-stop-etcd-everywhere",
    "3-restore",
    "4-start-etcd",
    "5-verify",
  );
  await first.choose("etcd");
  await first.choose("defaults");
  await reply("Which version", "");
  await first.choose("A failure of all members");
  await first.choose("all-data-lost");
  await first.choose("3");
  await first.choose("snapshot");
  await reply("On which hosts", "n1");
  await reply("At which path", "/var/backups/etcd/latest.db");
  await reply("What is your RTO", "15 minutes");
  await reply("What is your RPO", "1d");
  await reply("What should the drill be called", "");

  await first.waitFor("editing");
  first.type(CTRL_C);
  await first.waitFor("To continue: npx --no-install drillbook init etcd-restore.md");
  expect(await first.exitCode).toBe(130);
  expect(editor.shownIn(2)).toMatch(/#\? .*<TICKET>/);

  await using second = openInit();
  await second.choose("yes");
  await second.waitFor("Run the drill now?");
  second.type("y");
  await second.choose("Stop and get the verdict");

  expect(await second.exitCode).toBe(1);
  const verdict = second.text().slice(second.text().lastIndexOf("Stop and get the verdict"));
  expect(verdict).toContain("--bump-revision");
  expect(verdict).toContain("every user can now read the data in /tmp/restore.db");
  expect(verdict).not.toContain("stopped at");
});
