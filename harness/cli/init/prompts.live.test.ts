import { mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CTRL_C, DRILLBOOK, openTerminal } from "../../../fixtures/helpers/live/real-terminal.ts";

const ENTER = "\r";
const INIT = [...DRILLBOOK, "init", "restart.sh"];

const UNIT = `[Service]
ExecStart=/usr/bin/etcd --name=db --data-dir=/var/lib/etcd \\
  --listen-client-urls=http://192.0.2.21:2379 --advertise-client-urls=http://192.0.2.21:2379 \\
  --listen-peer-urls=http://192.0.2.21:2380 --initial-advertise-peer-urls=http://192.0.2.21:2380
[Install]
WantedBy=multi-user.target`;

function createProject(): string {
  const folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-init-"));
  onTestFinished(() => folder.remove());

  writeFileSync(join(folder.path, "restart.sh"), "#!/bin/bash\nsystemctl restart etcd\n");
  return folder.path;
}

test("takes Enter for a default, and asks again where there is none", async () => {
  const cwd = createProject();
  await using terminal = openTerminal(INIT, { cwd, env: {} });

  await terminal.choose("etcd");
  await terminal.choose("defaults");
  await terminal.waitFor("Which version of etcd do you run");
  terminal.type(ENTER);
  await terminal.choose("(choose one)");
  await terminal.choose("A failure of one member");
  await terminal.choose("(back)");
  await terminal.choose("A failure of all members");
  await terminal.choose("all-killed");
  await terminal.waitFor("How many members");
  terminal.type(ENTER);
  await terminal.waitFor("◇");
  await terminal.choose("none");
  await terminal.waitFor("What is your RTO");
  terminal.type(`15${ENTER}`);
  await terminal.waitFor("Expected a duration");
  terminal.type(` minutes${ENTER}`);
  await terminal.waitFor("What is your RPO");
  terminal.type(ENTER);
  await terminal.waitFor("Where do you start restart.sh?");
  terminal.type(ENTER);
  await terminal.waitFor("Which arguments");
  terminal.type(`--force "$(ls -t /b | head -1)${ENTER}`);
  await terminal.waitFor("balanced quotes");
  terminal.type(`"${ENTER}`);
  await terminal.waitFor("What should the drill be called?");
  terminal.type(`etcd-quorum-loss${ENTER}`);
  await terminal.waitFor("Another drill is called");
  terminal.type(`-ours${ENTER}`);
  await terminal.waitFor("Run the drill now?");
  terminal.type("n");

  expect(await terminal.exitCode).toBe(0);
  expect(readFileSync(join(cwd, "drills/etcd-quorum-loss-ours/drill.ts"), "utf8")).toMatch(
    /All members are killed[^]*args: \["--force","\$\(ls -t \/b \| head -1\)"\][^]*rto: "15m", rpo: "0s"/,
  );
});

test("captures the hosts that the user names, and takes their version", async () => {
  const cwd = createProject();
  const unit = UNIT.replaceAll(/^/gm, "|");
  const answer = [
    "drillbook capture",
    "role etcd",
    "name db",
    "address 192.0.2.21",
    "version etcd 3.6.14",
    "file /etc/systemd/system/etcd.service",
    unit,
    "end",
  ];
  writeFileSync(join(cwd, "ssh"), `#!/bin/sh\ncat >/dev/null\necho '${answer.join("\n")}'`, { mode: 0o755 });

  const flags = ["--platform=etcd", "--fault=all-killed", "--backup=none", "--rto=2m", "--rpo=0s"];
  await using terminal = openTerminal([...INIT, ...flags], { cwd, env: { PATH: `${cwd}:${process.env["PATH"]}` } });
  await terminal.choose("capture");
  await terminal.waitFor("Which hosts?");
  terminal.type(`db${ENTER}`);
  await terminal.waitFor("etcd 3.6.14, from your site");
  await terminal.waitFor("Which arguments");
  terminal.type(ENTER);
  await terminal.waitFor("What should the drill be called?");
  terminal.type(ENTER);
  await terminal.waitFor("Run the drill now?");
  terminal.type("n");

  expect(await terminal.exitCode).toBe(0);
  expect(readFileSync(join(cwd, "drills/restart/drill.ts"), "utf8")).toContain('etcd({ site: "../../site" })');
});

test("writes nothing to the project after Ctrl-C at an early question, and continues there", async () => {
  const options = { cwd: createProject(), env: { XDG_CACHE_HOME: createProject() } };
  await using first = openTerminal(INIT, options);

  await first.choose("etcd");
  await first.choose("defaults");
  await first.waitFor("Which version");
  first.type(`3.5${ENTER}`);
  await first.waitFor("expected a full version");
  first.type(CTRL_C);

  expect(await first.exitCode).toBe(130);
  expect(readdirSync(options.cwd)).toEqual(["restart.sh"]);

  await using second = openTerminal(INIT, options);
  await second.choose("continue");
  await second.waitFor("◆  Which version");
});
