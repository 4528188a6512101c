/** `run --debug`, `shell` and `practice`, in a real terminal and on a real cluster. */
import { existsSync, globSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { CHOWN_LINE, createProject, type DebugProject } from "../../../fixtures/helpers/debug/project.ts";
import { startDrillbook } from "../../../fixtures/helpers/live/drillbook-process.ts";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { CTRL_C, DRILLBOOK, openTerminal, type RealTerminal } from "../../../fixtures/helpers/live/real-terminal.ts";
import { entriesOf, readLedger } from "../../ledger/index.ts";
import { labelledProcesses } from "../../sandbox/machine/process/labelled-processes.ts";

const RUN_FLAGS = ["--seed", "1", "--rate", "30"];
const DRILL_FILE = "drills/restore/drill.ts";
const BUMP_FLAGS = "--bump-revision 1000000000 --mark-compacted";

let project: DebugProject;

beforeEach(async (context) => {
  project = createProject();
  await programsOrSkip(context, "etcd", "etcdctl", "etcdutl");
});
afterEach(async () => {
  for (const runId of globSync("*", { cwd: registryDir() })) await outputOf("clean", runId);
  project[Symbol.dispose]();
});

function inTerminal(...args: readonly string[]): RealTerminal {
  const env = { XDG_STATE_HOME: project.stateDir, VISUAL: "sed -i 's/^rm /rm -rf /'" };
  return openTerminal([...DRILLBOOK, ...args], { cwd: project.cwd, env });
}

async function outputOf(...args: readonly string[]): Promise<string> {
  await using command = startDrillbook(args, project);
  await command.ended;
  return command.out() + command.err();
}

const registryDir = (): string => join(project.stateDir, "drillbook/runs");
const firstRunId = (): string => readdirSync(join(project.cwd, "reports")).toSorted()[0] ?? "";
const runFile = (name: string): string => join(project.cwd, "reports", firstRunId(), name);

function expectNothingLeft(): void {
  expect(labelledProcesses(firstRunId())).toEqual([]);
  expect(readdirSync(registryDir())).toEqual([]);
}

test("corrects two mistakes of a runbook on one cluster", async () => {
  project.edit("restore.md", "rm -rf", "rm");
  project.edit("restore.md", CHOWN_LINE, "");
  await using terminal = inTerminal("run", "restore", "--debug", ...RUN_FLAGS);

  await terminal.waitFor("PAUSED");
  await terminal.choose("Open a shell");
  await terminal.choose("n1");
  await terminal.enter('echo "$snapshot on $N1_NAME"; exit');
  await terminal.waitFor("/var/backups/etcd.db on n1");

  project.edit("restore.plan.yaml", "start, on: n1", "start, on: nowhere");
  await terminal.choose("Retry");
  await terminal.waitFor("the drill stays paused");
  project.edit("restore.plan.yaml", "nowhere", "n1");

  await terminal.choose("Edit");
  await terminal.choose("restore.md");
  await terminal.choose("Retry");
  await terminal.waitFor("✗ 3. Start etcd");
  await terminal.waitFor("permission denied");

  project.edit("restore.md", `${BUMP_FLAGS}\n`, `${BUMP_FLAGS}\n${CHOWN_LINE}`);
  await terminal.choose("Retry");
  await terminal.waitFor("RECOVERED WITH A PERSON");
  expect(await terminal.exitCode).toBe(4);

  const steps = entriesOf(await readLedger(runFile("ledger.ndjson")), "step");
  expect(steps.filter(({ command }) => command === "systemctl stop etcd")).toHaveLength(1);
  expect(await outputOf("history")).toMatch(/restore +no result +never +not counted[^]*had a person's help/);
  expectNothingLeft();
});

test("finds a missing revision bump after a skipped step, and pauses after the checks", async () => {
  project.edit("restore.md", BUMP_FLAGS, "--skip-hash-check");
  project.edit("restore.md", "systemctl start etcd", 'systemctl start etcd\nexit 1\ntest -f "$snapshot"');
  await using terminal = inTerminal("run", "restore", "--debug", ...RUN_FLAGS);

  await terminal.choose("Skip");
  await terminal.waitFor("PAUSED after failed checks");

  await using shell = inTerminal("shell", "n1");
  await shell.enter('echo "etcd is $(systemctl is-active etcd)"');
  await shell.waitFor("etcd is active");

  await terminal.choose("Stop");
  await terminal.waitFor("FAILED WITH A PERSON");
  await terminal.waitFor("revision rollback");
  expect(await terminal.exitCode).toBe(1);
  expect(await shell.exitCode).toBe(0);
  expectNothingLeft();
});

test("goes on after failed checks, and gives only the shell an editor and a pager", async (context) => {
  await programsOrSkip(context, "busybox");
  project.edit("restore.md", BUMP_FLAGS, "--skip-hash-check");
  await using terminal = inTerminal("run", "restore", "--debug", ...RUN_FLAGS);

  await terminal.waitFor("PAUSED after failed checks");
  await terminal.waitFor("restored without a revision bump");
  await terminal.choose("Check again");
  await terminal.waitFor("PAUSED after failed checks");

  await terminal.choose("Open a shell");
  await terminal.choose("n1");
  // The host may lend the machine a vi and a less of its own.
  await terminal.enter("tools=${PATH##*:}; echo $tools >/tmp/tools; $tools/vi --help; $tools/less --help; exit");
  await terminal.waitFor("Usage: vi");
  await terminal.waitFor("Usage: less");

  project.edit("restore.md", "--skip-hash-check", BUMP_FLAGS);
  project.edit("restore.md", CHOWN_LINE, `${CHOWN_LINE}test ! -e "$(cat /tmp/tools)"\n`);
  await terminal.choose("Start again");
  expect(await terminal.waitFor("WITH A PERSON"), terminal.text()).toMatch(/RECOVERED WITH A PERSON$/);
  expect(await terminal.exitCode).toBe(4);
  expectNothingLeft();
});

test("pauses before the cleanup if only a late check fails", async () => {
  project.edit("restore.md", CHOWN_LINE, `${CHOWN_LINE}chmod a+w /etc/etcd/etcd.conf.yml\n`);
  await using terminal = inTerminal("run", "restore", "--debug", ...RUN_FLAGS);

  await terminal.waitFor("PAUSED before the cleanup");
  await terminal.choose("Stop");
  await terminal.waitFor("FAILED");
  expect(await terminal.exitCode).toBe(1);
  expect(terminal.text()).not.toContain("WITH A PERSON");
});

test.for([
  { file: "restore.sh", text: "#!/bin/bash\nset -e\necho top\nls /first\n" },
  {
    file: "restore.yml",
    text: "- hosts: all\n  gather_facts: false\n  tasks:\n    - command: echo top\n    - command: ls /first\n",
  },
  {
    file: "restore.ts",
    text: "export default async ({ workstation: { $ } }) => {\n  await $`echo top`;\n  await $`ls /first`;\n};\n",
  },
])("starts the edited $file from its top, and leaves nothing after Ctrl-C", async ({ file, text }, context) => {
  if (file.endsWith(".yml")) await programsOrSkip(context, "ansible-playbook");
  writeFileSync(join(project.cwd, file), text);
  project.edit(DRILL_FILE, "restore.md", file);
  await using terminal = inTerminal("run", "restore", "--debug", ...RUN_FLAGS);

  await terminal.waitFor("PAUSED");
  project.edit(file, "/first", "/second");
  await terminal.choose("Start again");
  await terminal.waitFor("✓");
  await terminal.waitFor("/second");

  await terminal.waitFor("What next?");
  terminal.type(CTRL_C);
  await terminal.waitFor("WITH A PERSON");
  expect(await terminal.exitCode).not.toBe(0);
  expectNothingLeft();
});

test("drafts a runbook in practice that passes as a drill, without a typed secret", async () => {
  const secret = "correct-horse-battery";
  await using terminal = inTerminal("practice", "restore", ...RUN_FLAGS);

  await terminal.waitFor("Alert: ");
  await terminal.enter(`API_TOKEN=${secret} false`);
  await terminal.enter("true configure set aws_secret_access_key after-its-name");
  await terminal.enter(" true after-a-space");
  await terminal.enter(" false after-a-space");
  await terminal.enter("(echo asleep$?; exec sleep 600)");
  await terminal.waitFor("asleep1");
  terminal.type(CTRL_C);

  await terminal.enter('for host in "$N1_NAME"; do\rssh "$host" systemctl stop etcd\rdone');
  await terminal.enter("ssh n1");
  const memberFlags = "--name n1 --initial-cluster n1=$PEER_URL --initial-advertise-peer-urls $PEER_URL";
  const pasted = `cd /var/backups\retcdutl snapshot restore etcd.db --data-dir /var/lib/etcd ${memberFlags} ${BUMP_FLAGS}`;
  await terminal.enter(`\u001b[200~${pasted}\u001b[201~`);
  await terminal.waitFor("restored snapshot");
  await terminal.enter(CHOWN_LINE.trim());
  await terminal.enter("exit");
  await terminal.enter("ssh n1 systemctl start etcd");
  await terminal.enter("exit");

  await terminal.waitFor("RECOVERED WITH A PERSON");
  expect(await terminal.exitCode).toBe(4);
  expectNothingLeft();

  const files = globSync(runFile("**/*.*")).map((path) => readFileSync(path, "utf8"));
  const recorded = JSON.stringify([await readLedger(runFile("ledger.ndjson")), files]);
  expect(recorded).toContain("API_TOKEN=");
  expect(recorded).not.toContain(secret);
  expect(recorded).toContain("[command left out]");
  expect(recorded).not.toMatch(/after-its-name|after-a-space/);

  expect(await outputOf("run", "restore", "--runbook", runFile("draft.md"), ...RUN_FLAGS)).toContain("\nPASSED");
});

test("isolates a shell from the user's terminal and files, and cleans up when the terminal closes", async () => {
  await using terminal = inTerminal("practice", "restore", ...RUN_FLAGS);

  // Each instance of devpts is a device of its own.
  const devices = "$(stat -Lc '%d %t' /proc/[0-9]*/fd/* 2>/dev/null | grep ' 88$' | sort -u)";
  await terminal.enter(`test "${devices}" = "$(stat -c %d /dev/pts) 88" -a ! -e ${project.cwd}; echo status=$?.`);
  await terminal.waitFor("status=$?.");
  await terminal.waitFor("status=");
  expect(await terminal.waitFor(".")).toBe("0.");

  await terminal.enter("echo asleep$?; sleep 600");
  await terminal.waitFor("asleep0");
  terminal.close();

  // The run writes this file last. Until then, removing the project would race with its reports.
  await vi.waitUntil(() => existsSync(runFile("allure-results/categories.json")), { timeout: 60_000 });
  expect(existsSync(runFile("ledger.ndjson.gz"))).toBe(true);
  expectNothingLeft();
});

test("enters a kept drill with the runbook's variables", async () => {
  expect(await outputOf("run", "restore", "--keep", ...RUN_FLAGS)).toContain("shell [MACHINE]");

  await using refused = inTerminal("shell", "n9");
  await refused.waitFor('There is no shell on "n9"');
  expect(await refused.exitCode).toBe(2);

  await using terminal = inTerminal("shell", "n1");
  await terminal.enter('echo "$snapshot in $(stty size)"; exit');
  await terminal.waitFor("/var/backups/etcd.db in 50 200");
  expect(await terminal.exitCode).toBe(0);
});
