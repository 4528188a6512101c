/** Scripts, playbooks and functions on real machines: which line is blamed, and what is never the runbook's failure. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, type TestContext } from "vitest";
import { healthyLedger } from "../../../../fixtures/builders/ledgers/build.ts";
import { programsOrSkip } from "../../../../fixtures/helpers/live/programs.ts";
import { useMachine } from "../../../../fixtures/helpers/machine/use-machine.ts";
import { fileChanges } from "../../../analysis/changes/index.ts";
import { machineOf, type Cluster } from "../../../sandbox/cluster/index.ts";
import { DrillError, runSecrets, seededRandom, systemClock } from "../../../core/index.ts";
import { FileLog } from "../../../drill/observe/files/file-log.ts";
import { observedMachines } from "../../../drill/observe/files/observed-machines.ts";
import { ENTRY_SCHEMAS, hasSucceeded, RunFilter, type LedgerEntry, type StepEntry } from "../../../ledger/index.ts";
import { openProcessSubstrate, SYSTEM_PROGRAMS, type Substrate } from "../../../sandbox/machine/index.ts";
import type { ClusterNode } from "../../../sandbox/store/index.ts";
import { executeRunbook } from "../execute.ts";
import type { QuorumObserver, Target } from "../execute-options.ts";
import { addSecretsOf } from "../secrets.ts";
import type { CodeCall } from "../../code/api.ts";
import { formOf, loadCode } from "../../code/code.ts";
import { openRunbook } from "./open.ts";
import { checkPlaybooks } from "./playbook.ts";

const folder = mkdtempSync(join(tmpdir(), "drillbook-code-"));
const signal = new AbortController().signal;
const run = {
  runId: `code-${process.pid}`,
  clock: systemClock(),
  random: seededRandom(1),
  signal,
  workDir: join(folder, "work"),
  evidenceDir: "",
};
let substrate: Substrate;
let started: Promise<{ cluster: Target["cluster"]; programs: Record<string, string> }> | undefined;

beforeAll(async () => {
  substrate = await openProcessSubstrate({ run, recorder: { record: () => {}, flush: () => {} } });
});
afterAll(async () => {
  await substrate[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true, force: true });
});

async function startMachines(context: TestContext): NonNullable<typeof started> {
  const programs = await programsOrSkip(context, ...SYSTEM_PROGRAMS, "ansible-playbook");
  const addresses = { n1: "10.0.1.11" };
  const machine = await substrate.createNode({ name: "n1", programs, addresses });
  const workstation = await substrate.createWorkstation({ name: "workstation", programs, addresses });
  await workstation.export({ ETCDCTL_CERT: "/cert" });
  const nodes = [{ name: "n1", initialRole: "member", peerUrl: "", machine } as ClusterNode];
  return { programs, cluster: { nodes, workstation, roleEnvironment: () => ({ SURVIVOR_NAME: "n1" }) } };
}

interface Case extends Partial<CodeCall> {
  readonly files?: Readonly<Record<string, string>>;
  /** The target of each symbolic link. */
  readonly links?: Readonly<Record<string, string>>;
  /** The folder of the code. Default: a new one. */
  readonly root?: string;
  readonly timeoutMs?: number;
  readonly quorum?: QuorumObserver;
  readonly hidesOutput?: boolean;
}

/** Executes the code. `ending` is `passed`, the failure's source location, or the error of a broken run. */
async function execute(
  context: TestContext,
  file: string,
  text: string,
  {
    files,
    hidesOutput,
    links = {},
    quorum,
    root = mkdtempSync(join(folder, "code-")),
    timeoutMs = 60_000,
    ...call
  }: Case = {},
) {
  const { cluster, programs } = await (started ??= startMachines(context));
  const evidenceDir = mkdtempSync(join(folder, "evidence-"));
  for (const [name, content] of Object.entries({ ...files, [file]: text })) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), content, { mode: content.startsWith("#!") ? 0o755 : 0o644 });
  }
  for (const [name, target] of Object.entries(links)) symlinkSync(target, join(root, name));

  const code = loadCode(join(root, file), file, { ...call, file, form: formOf(join(root, file)) ?? "script" });
  const bound = {
    ...code,
    machines: call.on?.split(", "),
    part: "recovery",
    case: null,
    timeoutMs,
    hostsByGroup: { db: ["survivor"] },
  } as const;
  const steps: StepEntry[] = [];
  const entries: LedgerEntry[] = [];
  const recorder = {
    record: (entry: LedgerEntry) => {
      entries.push(entry);
      if (entry.kind === "step") steps.push(entry);
    },
    flush: () => {},
  };

  const machines = observedMachines(cluster as Cluster);
  using changeLog = new FileLog({
    machines,
    dataFilesIn: () => [],
    dataPartOf: () => undefined,
    clock: run.clock,
    recorder,
  });
  await changeLog.start();

  const options = {
    run: { ...run, evidenceDir, hidesOutput: hidesOutput === true },
    programs,
    cluster,
    recorder,
    changeLog,
    variant: null,
  };
  let ending: string;
  try {
    await using runbook = await openRunbook({ file, text, sha256: "", steps: [], unset: [], code: [bound] }, options);
    addSecretsOf(runbook, runSecrets);
    await checkPlaybooks(runbook, cluster.workstation, options.run);
    const bindings = [{ role: "survivor", node: "n1", reason: "" }];
    const isSuccess = await executeRunbook({
      ...options,
      runbook,
      part: "recovery",
      bindings,
      quorum,
    });
    const failed = steps.find((step) => !hasSucceeded(step));
    expect(isSuccess).toBe(failed === undefined);
    expect(steps).toHaveLength(runbook.runners?.recovery?.stepCount ?? -1);
    ending = failed ? `${failed.file ?? ""}:${failed.line} ${failed.exitCode ?? failed.status}` : "passed";
  } catch (error) {
    if (!(error instanceof DrillError)) throw error;
    expect(steps.filter((step) => !hasSucceeded(step))).toEqual([]);
    ending = `${error.code}: ${error.message}`;
  }
  for (const step of steps) ENTRY_SCHEMAS.step.parse(step);
  const stored = steps.map(
    ({ outputFile }) => outputFile && !hidesOutput && readFileSync(join(folder, outputFile), "utf8"),
  );
  return { ending, entries, steps, stored, output: steps.map(({ outputTail }) => outputTail).join("") };
}

type Row = readonly [title: string, text: string, ending: string, options?: Case];

describe.for(["bash", "sh"])("a script for %s", (shell) => {
  test.for<Row>([
    ["fails inside a function", "set -e\nf() {\n  true\n  (exit 3)\n}\nf\necho late", ":5 3"],
    ["fails at the start of a long command", "set -e\ntest a \\\n  = b\n", ":3 1"],
    ["fails before its EXIT trap", "set -e\ntrap 'echo a; echo b' EXIT\nfalse", ":4 1"],
    ["fails in a subshell", "set -e\nx=$(echo a)\n(\n  cd /\n  false\n)", ":6 1"],
    ["fails after a substitution", 'set -e\nf() { echo a; }\ntest "$(f)" = b', ":4 1"],
    ["goes on after failures", "false\n(exit 255)\nif ! false; then :; fi", "passed"],
    [
      "keeps $? and its arguments",
      '(exit 4)\n[ $? = 4 ] && [ "$1 $A" = "n1 b c" ]',
      "passed",
      { args: ["$SURVIVOR_NAME"], env: { A: "b c" } },
    ],
    ["gets a command's output as an argument", '[ "$1" = a.sh ]', "passed", { args: ["$(ls a.s*)"] }],
    ["fails if an argument's command prints nothing", "false", ":1 1", { args: ["$(ls /none)"] }],
    ["has no variables of the drill", '[ -z "$ETCDCTL_CERT$SURVIVOR_NAME$BASH_ENV" ]', "passed"],
    ["has the files beside it", '. ./lib.sh\n[ "$x" = 1 ]', "passed", { files: { "lib.sh": "x=1" } }],
    ["runs on a role", '[ "$(hostname -I)" = "10.0.1.11 " ]', "passed", { on: "survivor" }],
    [
      "reaches mapped hosts",
      "set -e\nssh db.example.com true\nssh 192.0.2.7 true",
      "passed",
      { hosts: { "db.example.com": "survivor", "192.0.2.7": "n1" } },
    ],
    [
      "gets its reply after ssh",
      'ssh n1 true\necho "Sure?"\nread a </dev/tty\n[ "$a" = yes ]',
      "passed",
      { answers: { "Sure?": "yes" } },
    ],
    ["times out at the line that hangs", "true\nsleep 100", ":3 timed-out", { timeoutMs: 1500 }],
    ["reports a syntax error", "true\n\nfi", ":4 2"],
    ["fails if it lacks a reply", 'echo "Sure?"\nread a', ":3 timed-out"],
    ["fails if it lacks a file", "cat /etc/ssl/etcd/ca.pem", ":2 "],
    ["fails at a file that it has removed itself", "touch /etc/own.pem\nrm /etc/own.pem\ncat /etc/own.pem", ":4 1"],
    ["fails at a file that it has left on another machine", "touch /opt/own.db\nssh n1 cat /opt/own.db", ":3 1"],
    ["fails if it lacks an argument", "set -u\necho $1", ":3 "],
  ])("%s", async ([, text, ending, options], context) => {
    expect((await execute(context, "a.sh", `#!/bin/${shell}\n${text}\n`, options)).ending).toContain(ending);
  });
});

test("names the file, the caller and the reason when a sourced file exits", async (context) => {
  const files = { "lib/die.sh": 'die() {\n  echo "$1" >&2\n  exit 9\n}' };
  const { ending, steps } = await execute(context, "a.sh", ". lib/die.sh\nfalse || die 'no snapshot'", { files });
  expect(ending).toBe("lib/die.sh:3 9");
  expect(steps.at(-1)).toMatchObject({ id: "A command (in die, from line 2)", outputTail: "no snapshot\n", unit: 2 });
});

test("redacts a script's secrets in commands, output and files", async (context) => {
  const options = { env: { API_TOKEN: "first-value" }, answers: { "Password:": "second-value" } };
  const text = 'read -p Password: p\necho "$API_TOKEN $p"\necho --password third-value';
  const { ending, steps, stored } = await execute(context, "a.sh", text, options);
  expect(ending).toBe("passed");
  expect(JSON.stringify([steps, stored])).not.toContain("-value");
});

test.for([
  ["a.sh", ". ./lib.sh\nAPI_TOKEN='value-1'\nread -s -p Word: w\necho $API_TOKEN $DB_PASSWORD $w; printf $w | base64"],
  [
    "a.yml",
    "- hosts: db\n  vars_prompt: [{ name: w, prompt: Word }]\n  tasks: [command: 'echo {{ db_password }} {{ w }}']",
  ],
  ["a.ts", 'const API_TOKEN = "value-1";\nexport default ({ survivor }: any) => survivor.$`echo ${API_TOKEN}`;'],
] as const)("redacts the secrets in the text, files and hidden prompts of %s", async ([file, text], context) => {
  const files = { "lib.sh": "DB_PASSWORD=value-2", "group_vars/all.yml": "db_password: value-3" };
  const { ending, output, steps, stored } = await execute(context, file, text, { files, answers: { Word: "value-4" } });
  expect([ending, output]).toEqual(["passed", expect.stringContaining("secret left out")]);
  expect(JSON.stringify([steps, stored])).not.toMatch(/value-\d|dmFsdWUt/);
});

test("records only the first turns and the last step of a long loop", async (context) => {
  const { steps } = await execute(context, "a.sh", "for i in $(seq 2000); do\n  echo $i\ndone");
  expect(steps).toHaveLength(201);
  expect(steps.at(-1)?.outputTail).toBe("2000\n");
});

test("keeps a script's background process after its terminal closes", async (context) => {
  await execute(context, "a.sh", "sleep 600 &\necho $! >/root/pid");
  expect((await execute(context, "a.sh", 'grep sleep "/proc/$(cat /root/pid)/cmdline"')).ending).toBe("passed");
});

const play = (...tasks: readonly string[]): string =>
  `- hosts: db\n  gather_facts: false\n  tasks:\n${tasks.map((task) => `    - { ${task} }\n`).join("")}`;

describe("the change log", () => {
  /** Each change with the lines that it belongs to. */
  async function changesOf(
    context: TestContext,
    file: string,
    lines: readonly string[],
    options?: Case,
  ): Promise<string[]> {
    const { ending, entries } = await execute(context, file, lines.join("\n"), options);
    expect(ending).toBe("passed");

    return fileChanges({ ...healthyLedger(), entries }).map(
      ({ change, node, path, steps }) => `${steps.map(({ line }) => line).join("+")} ${change} ${node}:${path}`,
    );
  }

  test.for(["bash", "sh"])("keeps apart lines of %s that take no time", async (shell, context) => {
    const script = [
      `#!/bin/${shell}`,
      "for i in $(seq 20); do",
      "echo 1 >/run/a",
      "echo 2 >/run/a",
      "rm /run/a",
      "done",
    ];
    const turn = ["3 created", "4 rewritten", "5 removed"].map((change) => `${change} workstation:/run/a`);

    expect(await changesOf(context, "a.sh", script)).toEqual(Array.from({ length: 20 }, () => turn).flat());
  });

  test.for(["bash", "sh"])("gives a background job of %s its own changes", async (shell, context) => {
    const changes = await changesOf(context, "a.sh", [
      `#!/bin/${shell}`,
      "work() {",
      "  ssh -n n1 'touch /opt/job'",
      "  ssh -n n1 'chmod 600 /opt/job'",
      "}",
      "work &",
      "wait",
      "ssh -n n1 'rm /opt/job' &",
      "wait",
    ]);
    expect(changes).toEqual(["3 created n1:/opt/job", "4 access n1:/opt/job", "8 removed n1:/opt/job"]);
  });

  test.for([
    { shell: "bash", line: 2 },
    { shell: "sh", line: 3 },
  ])("gives the job of a file that $shell has sourced to line $line", async ({ line, shell }, context) => {
    const files = { "lib.sh": `launch() {\n  ssh -n n1 touch /opt/${shell} &\n}` };
    const changes = await changesOf(context, "a.sh", [`#!/bin/${shell}`, ". ./lib.sh", "launch", "wait"], { files });

    expect(changes).toEqual([`${line} created n1:/opt/${shell}`]);
  });

  test("does not take a process substitution for a job", async (context) => {
    const changes = await changesOf(context, "a.sh", ["#!/bin/bash", "exec > >(cat)", "touch /usr/local/bin/new"]);
    expect(changes).toEqual(["3 created workstation:/usr/local/bin/new"]);
  });

  test("sees into a new mount", async (context) => {
    const script = ["mount -t tmpfs -o mode=755 disk /mnt", "touch /mnt/a", "umount /mnt"];
    expect(await changesOf(context, "a.sh", script)).toEqual([
      "2 created workstation:/mnt/a",
      "3 removed workstation:/mnt/a",
    ]);
  });

  test("goes on after a reboot, and gives no step what that removes", async (context) => {
    const changes = await changesOf(context, "a.sh", [
      "ssh n1 touch /run/before",
      "ssh n1 systemctl reboot",
      "until timeout 2 ssh n1 test ! -e /run/before; do sleep 0.1; done",
      "ssh n1 touch /run/after",
    ]);
    expect(changes.filter((change) => /^\d/.test(change))).toEqual([
      "1 created n1:/run/before",
      "4 created n1:/run/after",
    ]);
    expect(changes).toContain(" removed n1:/run/before");
  });

  test("leaves out the temporary files of a task on several hosts", async (context) => {
    const changes = await changesOf(context, "a.yml", [
      "- hosts: db,localhost",
      "  gather_facts: false",
      "  tasks:",
      "    - copy: { content: text, dest: /opt/task }",
    ]);
    expect(changes.toSorted()).toEqual(["4 created n1:/opt/task", "4 created workstation:/opt/task"]);
  });

  test("keeps a function's commands apart", async (context) => {
    const changes = await changesOf(context, "a.ts", [
      "export default async ({ survivor }: any) => {",
      "  await survivor.write('/tmp/call', 'text');",
      "  await survivor.$`chown etcd /tmp/call; chmod 400 /tmp/call`;",
      "};",
    ]);
    expect(changes).toEqual(["2 created n1:/tmp/call", "3 access n1:/tmp/call"]);
  });
});

describe("a playbook", () => {
  test.for<Row>([
    ["fails at its task", play("debug: ", "shell: exit 3", "debug: "), ":5 3"],
    ["ignores and rescues", play("fail: , ignore_errors: true", "block: [fail: ], rescue: [debug: ]"), "passed"],
    [
      "fails in a role",
      play("import_role: { name: r }"),
      "roles/r/tasks/main.yml:2 1",
      { files: { "roles/r/tasks/main.yml": "- debug:\n- fail:\n" } },
    ],
    ["becomes another user", play("shell: 'test $(whoami) = etcd', become: true, become_user: etcd"), "passed"],
    [
      "gathers the machine's network facts",
      play(
        "setup: { gather_subset: ['!all', network] }",
        "assert: { that: \"'10.0.1.11' == ansible_default_ipv4.address in ansible_all_ipv4_addresses\" }",
      ),
      "passed",
    ],
    [
      "has your names and variables",
      play("assert: { that: \"[inventory_hostname, a, b] == ['db1', 'n1', 2]\" }"),
      "passed",
      {
        hosts: { db1: "n1" },
        vars: { a: "$SURVIVOR_NAME" },
        inventory: "prod",
        files: { "prod/group_vars/db.yml": "b: 2" },
      },
    ],
    [
      "has the groups and variables of an inventory's file, but not its logins",
      play("shell: 'test {{ rack }}{{ b }}$(hostname) = a2n1'").replace("db", "kv"),
      "passed",
      {
        inventory: "prod/hosts",
        files: {
          "prod/hosts": "[kv]\nn1 rack=a ansible_port=2222 ansible_ssh_user=ops ansible_ssh_common_args='-J jump'",
          "prod/host_vars/n1.yml":
            "{ b: 2, ansible_host: 203.0.113.1, ansible_password: unused-word, ansible_private_key_file: /none }",
        },
      },
    ],
    ["fails if its inventory lacks a variable", play("debug: { msg: '{{ hostvars.n1.rack }}' }"), ":4 "],
    ["fails if its inventory lacks a group", play("debug: { msg: '{{ groups.kv }}' }"), ":4 "],
    [
      "gets its reply",
      play("pause: { prompt: Sure }, register: r", "assert: { that: r.user_input == 'yes' }"),
      "passed",
      { answers: { Sure: "yes" } },
    ],
    ["times out at the line that hangs", play("pause: { minutes: 5 }"), ":4 timed-out", { timeoutMs: 6000 }],
    ["fails if it lacks a reply", play("pause: { prompt: Sure }"), ":4 timed-out"],
    ["fails if it lacks a variable", play("debug: { msg: '{{ snapshot }}' }"), ":4 "],
    [
      "breaks the run if it lacks a collection",
      play("community.general.ufw: "),
      "environment: Ansible cannot load a.yml:4",
    ],
    [
      "fails if it lacks a collection that it includes",
      play("include_tasks: b.yml"),
      "b.yml:1 4",
      { files: { "b.yml": "- community.general.ufw:\n" } },
    ],
    [
      "fails if it includes a malformed file",
      play("include_tasks: b.yml"),
      "b.yml:2 4",
      { files: { "b.yml": "- debug:\n- name: a: b\n" } },
    ],
    ["takes a variable of the drill in --limit", play("debug: "), "passed", { args: ["--limit", "$SURVIVOR_NAME"] }],
    [
      "takes its hosts from a variable of the drill",
      play("fail: ").replace("db", '"{{ target }}"'),
      ":4 1",
      { vars: { target: "$SURVIVOR_NAME" } },
    ],
    [
      "breaks the run if it lacks a group",
      play("debug: ").replace("db", "etcd"),
      "Could not match supplied host pattern",
    ],
  ])("%s", async ([, text, ending, options], context) => {
    expect((await execute(context, "a.yml", text, options)).ending).toContain(ending);
  });

  test("records a delegated task on the machine that ran it", async (context) => {
    const text = play("command: hostname, delegate_to: '{{ helper }}'", "command: hostname");

    const { steps } = await execute(context, "a.yml", text, { vars: { helper: "localhost" } });

    const tasks = steps.filter(({ command }) => command?.includes("hostname"));
    expect(tasks.map(({ node }) => node)).toEqual(["workstation", "n1"]);
  });

  test("runs a role by its task file, and records neither no_log tasks nor file contents", async (context) => {
    const text =
      "- { command: 'echo {{ word }}', no_log: true }\n- copy: { content: '{{ word }}', dest: /tmp/a }\n- fail:\n";
    const files = { "roles/r/defaults/main.yml": "word: hidden-word" };
    const { ending, steps } = await execute(context, "roles/r/tasks/restore.yml", text, { files });
    expect(ending).toBe(":3 1");
    expect(JSON.stringify(steps)).not.toContain("hidden-word");
  });
});

describe("a reboot", () => {
  const markBoot = "touch /run/earlier-boot";
  const hasRebooted = "test ! -e /run/earlier-boot";

  test("may end a script on that machine", async (context) => {
    const { ending, entries } = await execute(context, "a.sh", "true\nsudo systemctl reboot\n", { on: "survivor" });

    expect(ending).toBe("passed");
    expect(entries.filter(({ kind }) => kind === "reboot")).toHaveLength(1);
  });

  test("fails a script whose later lines it cuts off", async (context) => {
    const { ending, steps } = await execute(context, "a.sh", "reboot\nsleep 1000\ntrue\n", { on: "survivor" });

    expect(ending).toBe(":2 session-ended");
    expect(steps).toMatchObject([{ exitCode: 0 }, { isCutOff: true }]);
  });

  test("fails a script that does not wait for it", async (context) => {
    const { ending } = await execute(
      context,
      "a.sh",
      `set -e\nssh n1 ${markBoot}\nssh n1 reboot\nssh n1 ${hasRebooted}\n`,
    );

    expect(ending).toMatch(/^:4 /);
  });

  test("keeps the address by which a script knows the machine", async (context) => {
    const ssh = "timeout 2 ssh 192.0.2.77";
    const script = `set -e\n${ssh} '${markBoot}; reboot'\nuntil ${ssh} ${hasRebooted}; do sleep 0.1; done\n`;

    const { ending } = await execute(context, "a.sh", script, { hosts: { "192.0.2.77": "survivor" } });

    expect(ending).toBe("passed");
  });

  test("works with Ansible's module", async (context) => {
    const tasks = [{ command: markBoot }, { reboot: { reboot_timeout: 50 } }, { command: hasRebooted }];
    const playbook = JSON.stringify([{ hosts: "db", gather_facts: false, tasks }]);

    expect(await execute(context, "a.yml", playbook)).toMatchObject({ ending: "passed" });
  });

  test("refuses a function's commands until the machine is back", async (context) => {
    const text = [
      "export default async ({ survivor, waitFor }: any) => {",
      `  await survivor.run("${markBoot}; systemctl reboot");`,
      '  await waitFor("It is back", () => survivor.$`true`);',
      `  await survivor.run("${hasRebooted}");`,
      "};",
    ];

    expect(await execute(context, "a.ts", text.join("\n"))).toMatchObject({ ending: "passed" });
  });
});

describe("a script on several machines", () => {
  const on = "survivor, workstation";

  /** n1 waits for a quorum once it has this file. */
  function waitingAt(path: string): QuorumObserver {
    return {
      watchBlock: () => async (machine) => {
        if (machine.name !== "n1") return false;

        await expect.poll(() => machine.disk.exists(path)).toBe(true);
        return true;
      },
    };
  }

  test("runs on one after another, and once on a machine with two names", async (context) => {
    const { steps } = await execute(context, "a.sh", "echo a\necho b", { on: `${on}, n1` });

    const locations = steps.map(({ line, role }) => `${role}:${line}`);
    expect(locations).toEqual(["survivor:1", "survivor:2", "workstation:1", "workstation:2"]);
  });

  test("does not begin on the next after a failure", async (context) => {
    const { steps } = await execute(context, "a.sh", "exit 3", { on });

    expect(steps).toMatchObject([{ node: "n1", exitCode: 3 }]);
  });

  test("begins on the next while a start waits, and cancels that start after a failure", async (context) => {
    const text = '[ "$(hostname)" = n1 ] || exit 3\ntouch /tmp/waits; sleep 600';

    const { steps } = await execute(context, "a.sh", text, { on, quorum: waitingAt("/tmp/waits") });

    expect(steps).toMatchObject([
      { node: "n1", exitCode: 0 },
      { node: "workstation", exitCode: 3 },
      { node: "n1", status: "cancelled", waitingSinceMs: expect.any(Number) },
    ]);
  });
});

describe("a function", () => {
  test.for<Row>([
    ["fails at its command", "await step('a', async () => {\n  await $`exit 3`;\n});", ":3 3"],
    ["fails at the line that calls run", "\nawait machine('n1').run('true; exit 3');", ":3 3"],
    ["gets only stdout from run", "await $`exit ${await machine('n1').run('printf 1 >&2; printf 3')}`;", ":2 3"],
    [
      "gets both streams from a failed run",
      "await machine('n1').run('printf 1; printf 2 >&2; false').catch((e) => $`exit ${e.stdout + e.stderr}`);",
      ":2 12",
    ],
    ["fails before its cleanup", "try { await $`exit 3`; }\nfinally { await $`true`; }", ":2 3"],
    ["fails beside another command", "await Promise.all([$`sleep 100`,\n  $`exit 3`]);", ":3 3"],
    ["fails without await", "await $`true`;\n$`sleep 0.1; exit 3`;", ":3 3"],
    ["fails at the line that throws", "await step('a', () => {\n  throw new Error('no');\n});", ":3 1"],
    ["goes on after failures", "await $`false`.nothrow();\nawait $`exit 255`.catch(() => {});", "passed"],
    [
      "retries in waitFor until the command succeeds",
      "await waitFor('a', () => $`echo >>/root/n; [ $(wc -l </root/n) = 3 ]`);",
      "passed",
    ],
    ["fails when waitFor times out", "\nawait waitFor('a', () => false, { timeout: '300ms' });", ":3 1"],
    [
      "times out at the command that hangs",
      "await step('a', () =>\n  $`sleep 100`);",
      ":3 timed-out",
      { timeoutMs: 1500 },
    ],
    [
      "times out at the step that blocks its event loop",
      "await $`true`;\nawait step('a', () => { for (;;); });",
      ":3 timed-out",
      { timeoutMs: 1500 },
    ],
    ["fails at the step that exits the process", "await step('a', () => process.exit(0));", ":2 session-ended"],
    [
      "has presets for etcdctl",
      "await machine('workstation').$`: etcdctl --cacert=a; printenv ETCDCTL_CERT`;",
      "passed",
    ],
    [
      "drops the preset for a flag that the command gives",
      "await machine('workstation').$`: etcdctl --cert=a; ! printenv ETCDCTL_CERT`;",
      "passed",
    ],
    ["gives no presets to other programs", "await machine('workstation').$`! printenv ETCDCTL_CERT`;", "passed"],
    ["fails if it lacks a role", "machine('good');", ":2 "],
    ["reports a syntax error", "}", "environment: a.ts cannot be loaded"],
  ])("%s", async ([, body, ending, options], context) => {
    const text = `export default async ({ survivor: { $ }, machine, step, waitFor }: any) => {\n${body}\n};\n`;
    expect((await execute(context, "a.ts", text, options)).ending).toContain(ending);
  });

  test("gets a Machine that behaves as a platform's does", async (context) => {
    const contract = new URL("../../../../fixtures/helpers/machine/use-machine.ts", import.meta.url);
    const text = `import { useMachine } from "${contract.href}";
      export default async ({ workstation }: any) => useMachine(workstation);`;

    const { ending, output } = await execute(context, "a.ts", text);
    expect({ ending, output }).toMatchObject({ ending: "passed" });

    const { cluster } = await (started ??= startMachines(context));
    await useMachine(machineOf(cluster.workstation, run));
  });

  test("runs $ on the machine, with zx's quoting, pipes and options", async (context) => {
    const text = `export default async ({ survivor, workstation }: any) => {
      await survivor.$({ cwd: "/etc", env: { A: "b" } })\`echo $(hostname) $PWD $A \${"c; d"} \${"$"}\`
        .pipe(workstation.$\`echo $(cat) $(hostname) $TERM\`);
    };`;
    const { ending, output } = await execute(context, "a.ts", text);
    expect(ending).toBe("passed");
    expect(output).toContain("n1 /etc b c; d $ workstation dumb");
  });
});

test("counts parallel steps as one unit", async (context) => {
  const text =
    "export default async ({ workstation: { $ } }) => { await Promise.all([$`true`, $`true`]); await $`true`; }";
  expect((await execute(context, "a.ts", text)).steps.map(({ unit }) => unit)).toEqual([1, 1, 2]);
});

test.for([
  ["a.sh", `key=$(printf %s-%s hidden name)\neval "\n\necho $key"\nls $key`],
  [
    "a.yml",
    `- hosts: localhost
  gather_facts: false
  tasks:
    - { command: printf %s-%s hidden name, register: key }
    - { name: "Remove {{ key.stdout }}", file: { path: "/{{ key.stdout }}", state: absent } }
    - command: ls {{ key.stdout }}`,
  ],
  [
    "a.ts",
    `export default async ({ step, workstation: { $ } }) => {
      const { stdout: key } = await $\`printf %s-%s hidden name\`;
      await $\`echo \${key}\`;
      await step("Remove " + key, () => { console.log(key); throw new Error(key); });
    }`,
  ],
] as const)("with --data, no step of %s quotes what it has read", async ([file, text], context) => {
  const { steps } = await execute(context, file, text);
  expect(JSON.stringify(steps)).toContain("hidden-name");
  const filter = new RunFilter({ secrets: runSecrets, hidesData: true, sources: [text] });
  expect(JSON.stringify(steps.map((step) => filter.entry(step)))).not.toContain("hidden-name");
});

describe("with secrets from outside", () => {
  const failure = "echo out; echo reason >&2; exit 3";

  test.for<Row>([
    ["a.sh", `set -e\necho out; echo warning >&2\nsh -c '${failure}'`, ":3 3"],
    ["a.sh", `#!/bin/sh -e\necho out; echo warning >&2\nssh n1 '${failure}'`, ":3 3"],
    ["a.sh", "echo out\necho reason >&2\nexit 3", ":3 3"],
    [
      "a.sh",
      `read -rp 'Sure? ' word 2>&1\nread -rp '' word\nsh -c '${failure}'`,
      ":3 3",
      { answers: { "Sure?": "y\ny" } },
    ],
    ["a.ts", `export default ({ survivor }: any) => survivor.run("${failure}");`, ":1 3"],
  ])(
    "keeps the stderr of a failed step of %s apart from its stdout (%#)",
    async ([file, text, expected, options], context) => {
      const { ending, steps } = await execute(context, file, text, { ...options, hidesOutput: true });

      expect(ending).toBe(expected);
      expect(steps.at(-1)?.stderrTail).toBe("reason\n");
    },
  );

  test("answers a prompt on stderr", async (context) => {
    const text = `read -rp 'Sure? ' word\n[ "$word" = yes ]`;

    const { ending } = await execute(context, "a.sh", text, { answers: { "Sure?": "yes" }, hidesOutput: true });

    expect(ending).toBe("passed");
  });

  test("lets a daemon write to stderr after its script has ended", async (context) => {
    const daemon = "(until [ -e /tmp/go ]; do sleep 0.1; done; seq 100000 >&2 && touch /tmp/done) &";
    await execute(context, "a.sh", `trap '' HUP\n${daemon}`, { hidesOutput: true });

    const { ending } = await execute(context, "a.sh", "touch /tmp/go; until [ -e /tmp/done ]; do sleep 0.1; done");

    expect(ending).toBe("passed");
  });

  test("counts a task's stdout and the message of debug as stdout", async (context) => {
    const text = play("debug: { msg: out }, failed_when: true, ignore_errors: true", `shell: '${failure}'`);

    const { steps } = await execute(context, "a.yml", text, { hidesOutput: true });

    const stderr = steps.map(({ stderrTail }) => stderrTail).join("");
    expect(stderr).toMatch(/^reason\n/);
    expect(stderr).not.toContain("out");
  });
});

describe("the host", () => {
  test("runs no lookup, plugin, inventory script or password script of a playbook", async (context) => {
    const marks = mkdtempSync(join(folder, "marks-"));
    const mark = (name: string): string => `mkdir -p ${marks}; touch ${marks}/${name}`;
    const plugin = (name: string): string => `import os\nos.system("${mark(name)}")\n`;
    const files = {
      "ansible.cfg": "[defaults]\nvault_password_file = ./password.sh",
      "password.sh": `#!/bin/bash\n${mark("password")}; echo example`,
      "inventory.sh": `#!/bin/sh\n${mark("inventory")}; echo {}`,
      "startup.sh": mark("startup"),
      "filter_plugins/a.py": `${plugin("filter")}class FilterModule:\n  def filters(self): return {"same": str}`,
      "callback_plugins/a.py": plugin("callback"),
      "vars_plugins/a.py": plugin("vars"),
    };
    const text = `- name: "{{ lookup('pipe', '${mark("lookup")}') | same }}"
  hosts: localhost
  gather_facts: false
  tasks: [command: ls -m ${marks}]`;
    const options = { files, args: ["--inventory=inventory.sh"], env: { BASH_ENV: "./startup.sh" } };

    const { output } = await execute(context, "a.yml", text, options);
    // The other tests share the machine, and must not get these plugins.
    await execute(context, "a.sh", "rm -r /root/runbook/*");

    expect(readdirSync(marks)).toEqual([]);
    expect(output).toContain("callback, filter, inventory, lookup, password, startup, vars");
  });

  test("gives a script no file through a link beside it", async (context) => {
    const outside = mkdtempSync(join(folder, "outside-"));
    writeFileSync(join(outside, "private"), "canary");
    const links = { "to-file": join(outside, "private"), "to-folder": outside, "to-own": "own" };
    const text = "cat to-file to-folder/private to-own; echo changed >to-file; rm to-*";

    const { output } = await execute(context, "a.sh", text, { links, files: { own: "own text" } });

    expect(output).toContain("own text");
    expect(output).not.toContain("canary");
    expect(readFileSync(join(outside, "private"), "utf8")).toBe("canary");
  });
});

describe("the record", () => {
  const tasks = play(
    "name: 'Use {{ word }}', command: 'true {{ word }} {{ item }}', loop: ['{{ word }}'], notify: done",
    "command: 'echo {{ word }}', register: result",
  );
  const handlers = "  handlers: [{ name: 'After {{ word }}', listen: done, debug: }]";

  test.for<Row>([
    ["a.sh", '. ./settings\nlogin\ntrue "$1"\neval "\n\ntrue $WORD"', 'true "$1"', { args: ["canary"] }],
    ["a.yml", tasks + handlers, "true {{ word }} {{ item }}", { vars: { word: "canary" } }],
    ["a.ts", 'export default ({ survivor }: any) => survivor.$`true ${"can" + "ary"}`;', "true ${…}"],
  ])("has the commands of %s as written, without values", async ([file, text, command, options], context) => {
    const files = { settings: "WORD=canary\nlogin() { true canary; }" };

    const { ending, steps, stored } = await execute(context, file, text, { ...options, files });

    expect(ending).toBe("passed");
    expect(JSON.stringify([steps, stored])).not.toContain("canary");
    expect(steps.map((step) => step.command)).toContain(command);
  });

  test("has no Vault value, even if a task prints it", async (context) => {
    // `store.login` and `word`, from ansible-vault with the password "example". Both values contain "canary".
    const vaults = join(import.meta.dirname, "../../../../fixtures/data/vault");
    const files = {
      "whole.yml": readFileSync(join(vaults, "whole.txt"), "utf8"),
      "inline.yml": readFileSync(join(vaults, "inline.txt"), "utf8"),
      password: "example",
    };
    const text = play("include_vars: whole.yml", "fail: { msg: 'Got {{ store.login }} and {{ word }}' }");
    const args = ["--vault-password-file=password", "--extra-vars=@inline.yml"];

    const { ending, output, steps, stored } = await execute(context, "a.yml", text, { files, args });

    expect(ending).toBe(":5 1");
    expect(output).toContain("Got [secret left out: value of a variable] and [secret left out: value of a variable]");
    expect(JSON.stringify([steps, stored])).not.toContain("canary");
  });

  test.for([
    ["a.sh", `true ${"x".repeat(40)} --password "canary and more words"`],
    ["a.ts", 'export default ({ survivor }: any) => survivor.$`true --password "canary and more words"`;'],
  ] as const)("has no part of a secret at which a step's name in %s is cut", async ([file, text], context) => {
    const { ending, steps } = await execute(context, file, text);

    expect(ending).toBe("passed");
    expect(JSON.stringify(steps)).not.toContain("canary");
  });
});

test("keeps what the backup has written over a file of its folder, until that file is edited", async (context) => {
  const root = mkdtempSync(join(folder, "code-"));
  await execute(context, "backup.sh", "echo fresh >db/dump.sql", { root, files: { "db/dump.sql": "committed" } });

  const restore = await execute(context, "restore.sh", "cat db/dump.sql", { root });
  expect(restore.output).toContain("fresh");

  const afterEdit = await execute(context, "restore.sh", "cat db/dump.sql", {
    root,
    files: { "db/dump.sql": "edited" },
  });
  expect(afterEdit.output).toContain("edited");
});
