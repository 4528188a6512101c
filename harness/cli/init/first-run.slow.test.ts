import { cpSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { programsOrSkip } from "../../../fixtures/live/programs.ts";
import { DRILLBOOK, openTerminal } from "../../../fixtures/live/real-terminal.ts";

const RUNBOOK = new URL("../../../fixtures/runbooks/etcd-restore.md", import.meta.url);

test("takes a runbook from init to its verdict, with one command and no edited file", async (context) => {
  await programsOrSkip(context, "etcd", "etcdctl", "etcdutl");
  using project = mkdtempDisposableSync(join(tmpdir(), "drillbook-first-run-"));
  cpSync(RUNBOOK, join(project.path, "etcd-restore.md"));

  await using terminal = openTerminal([...DRILLBOOK, "init", "etcd-restore.md"], { cwd: project.path, env: {} });
  const reply = async (question: string, text: string): Promise<void> => {
    await terminal.waitFor(question);
    terminal.type(`${text}\r`);
    await terminal.waitFor("◇");
  };

  await terminal.choose("etcd");
  await terminal.choose("defaults");
  await reply("Which version", "");
  await terminal.choose("A failure of all members");
  await terminal.choose("all-data-lost");
  await terminal.choose("snapshot");
  await reply("On which hosts", "etcd-a");
  await reply("At which path", "/var/backups/etcd/latest.db");
  await reply("What is your RTO", "15 minutes");
  await reply("What is your RPO", "1d");

  // The rollback, and two paragraphs.
  await terminal.choose("not a step");
  await terminal.choose("not a step");
  await terminal.choose("not a step");

  // Where the snapshot is copied, the log is followed, and etcd is started.
  await terminal.choose("etcd-a");
  await terminal.choose("not a step");
  await terminal.choose("each member");

  await terminal.choose("a value that I type");
  await reply("The value of <TICKET>", "INC-1");

  await terminal.choose("yes");
  await terminal.waitFor("Run the drill now?");
  terminal.type("y");

  expect(await terminal.exitCode).toBe(1);
  const verdict = terminal.text().slice(terminal.text().indexOf("FAILED"));
  expect(verdict).toContain("--bump-revision");
  expect(verdict).toContain("every user can now read the data in /tmp/restore.db");
  expect(verdict).toMatch(/Backup +\/var\/backups\/etcd\/latest\.db on etcd-a\r?\n/);
  expect(verdict).not.toContain("stopped at");
});
