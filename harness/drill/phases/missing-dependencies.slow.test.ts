/** Tests on real machines which missing dependencies stop a drill before its fault, and which stops they excuse. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, type TestContext } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { machineOf, type Cluster } from "../../sandbox/cluster/index.ts";
import { installStubs, stubsRunOn } from "../../sandbox/cluster/site/stubs.ts";
import { DrillError, seededRandom, systemClock } from "../../core/index.ts";
import { etcd } from "../../index.ts";
import type { LedgerEntry } from "../../ledger/index.ts";
import { openProcessSubstrate, runOn, SYSTEM_PROGRAMS, type Substrate } from "../../sandbox/machine/index.ts";
import { FileLog } from "../observe/files/file-log.ts";
import { observedMachines } from "../observe/files/observed-machines.ts";
import {
  executeRunbook,
  installAnsiblePackages,
  listDependencies,
  loadCode,
  openRunbook,
  resolvePlan,
  runbookFromPlan,
  snippetsOf,
  type Runbook,
  type RunEnv,
} from "../../runbook/index.ts";
import type { ClusterNode } from "../../sandbox/store/index.ts";
import { DependencyWatch } from "./missing-dependencies.ts";

const ENV: RunEnv = { nodes: ["n1"], members: ["n1"], roles: { preparation: [], recovery: [] } };

const folder = mkdtempSync(join(tmpdir(), "drillbook-lacks-"));
const run = {
  runId: `lacks-${process.pid}`,
  clock: systemClock(),
  random: seededRandom(1),
  signal: new AbortController().signal,
  workDir: join(folder, "work"),
  evidenceDir: join(folder, "evidence"),
};
let substrate: Substrate;
let started: Promise<Cluster> | undefined;

beforeAll(async () => {
  substrate = await openProcessSubstrate({ run, recorder: { record: () => {}, flush: () => {} } });
});
afterAll(async () => {
  await substrate[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true, force: true });
});

async function startMachines(context: TestContext): Promise<Cluster> {
  const programs = await programsOrSkip(context, ...SYSTEM_PROGRAMS, "ansible-playbook");
  const machine = await substrate.createNode({ name: "n1", programs });
  const workstation = await substrate.createWorkstation({ name: "workstation", programs });
  // This also installs the callback through which a stub replaces a package module.
  await installAnsiblePackages(workstation, [], run);

  const nodes = [{ name: "n1", initialRole: "member", peerUrl: "", process: "etcd", machine } as ClusterNode];
  return { nodes, workstation, roleEnvironment: () => ({}) } as Partial<Cluster> as Cluster;
}

function markdownOf(commands: string): Runbook {
  const source = sourceOf(`\`\`\`sh\nsync\n${commands}\n\`\`\`\n`, "steps: [{ block: sync, on: n1 }]");
  const plan = resolvePlan(source, ENV);
  return {
    ...runbookFromPlan(source, plan, ENV, 30_000),
    dependencies: listDependencies(plan.snippets, ENV, {}),
    snippets: plan.snippets,
  };
}

function codeOf(file: string, text: string, on?: string): Runbook {
  const path = join(mkdtempSync(join(folder, "code-")), file);
  writeFileSync(path, text);

  const loaded = { ...loadCode(path, file), ...(on !== undefined && { on, machines: [on] }) };
  const code = { ...loaded, part: "recovery", case: null, timeoutMs: 60_000, hostsByGroup: { all: ["n1"] } } as const;
  const snippets = snippetsOf(code, "recovery");
  const dependencies = listDependencies(snippets, ENV, {});
  return { file, text, sha256: "", steps: [], unset: [], code: [code], dependencies, snippets };
}

/** In each form, the commands begin at line 3. */
const FORMS = {
  Markdown: markdownOf,
  bash: (commands: string) => codeOf("r.sh", `#!/bin/bash\nset -e\n${commands}\n`, "n1"),
  sh: (commands: string) => codeOf("r.sh", `#!/bin/sh\nset -e\n${commands}\n`, "n1"),
};

function playbookOf(task: string): Runbook {
  return codeOf("r.yml", `- hosts: all\n  tasks:\n  - ${task}\n`);
}

/** Commands on n1. `setup` runs before the machines are asked, and `fault` afterwards. */
interface Around {
  readonly setup?: string;
  readonly fault?: string;
}

/** @returns `passed`, `failed`, `never had KIND NAME`, or the message of a run that ended before the fault; and each hint after its line. */
async function drill(context: TestContext, unopened: Runbook, { fault = "true", setup = "true" }: Around = {}) {
  const cluster = await (started ??= startMachines(context));
  const onNode = async (command: string) =>
    runOn((cluster.nodes[0] as ClusterNode).machine, command, { ...run, timeoutMs: 30_000 });

  const entries: LedgerEntry[] = [];
  const listeners: ((entry: LedgerEntry) => void)[] = [];
  const ledger = {
    record: (entry: LedgerEntry) => {
      entries.push(entry);
      for (const listener of listeners) listener(entry);
    },
    flush: () => {},
    subscribe: (listener: (entry: LedgerEntry) => void) => {
      listeners.push(listener);
      return new DisposableStack();
    },
  };

  await onNode(setup);
  const machines = observedMachines(cluster);
  using changeLog = new FileLog({
    machines,
    dataFilesIn: () => [],
    dataPartOf: () => undefined,
    clock: run.clock,
    recorder: ledger,
  });
  await using runbook = await openRunbook(unopened, { run });
  const dependencies = new DependencyWatch(
    { changeLog, cluster, drill: { platform: etcd() }, ledger, run, substrate },
    runbook,
  );

  let ending: string;
  try {
    await dependencies.checkMachines();
    await changeLog.start();

    ledger.record({ kind: "fault", event: "injecting", atMs: run.clock.nowMs() } as LedgerEntry);
    await onNode(fault);

    const recorder = { ...ledger, record: (entry: LedgerEntry) => ledger.record(dependencies.withFindings(entry)) };
    const options = { runbook, cluster, changeLog, run, recorder, bindings: [], variant: null };
    const isSuccess = await executeRunbook({ ...options, part: "recovery", onExecuted: dependencies.noteExecuted });

    const [gap] = entries.flatMap((entry) => (entry.kind === "step" ? (entry.neverHad ?? []) : []));
    const failure = gap === undefined ? "failed" : `never had ${gap.need} ${gap.name}`;
    ending = isSuccess ? "passed" : failure;
  } catch (error) {
    if (!(error instanceof DrillError)) throw error;
    ending = error.message;
  }

  const missing = entries.flatMap((entry) => (entry.kind === "step" && entry.missing ? entry.missing.split("\n") : []));
  const hints = entries.flatMap((entry) => (entry.kind === "step" && entry.hint ? `${entry.line}: ${entry.hint}` : []));
  return {
    ending,
    entries,
    hints,
    missing,
    dependencies: entries.filter((entry) => entry.kind === "missing-dependency"),
  };
}

function failureWithHint(line: number, pattern = ""): object {
  return { ending: "failed", hints: expect.arrayContaining([expect.stringMatching(`^${line}: .*${pattern}`)]) };
}

describe.for(Object.entries(FORMS))("in %s", ([, runbookOf]) => {
  test("lists all that is missing at once, and runs no step", async (context) => {
    const commands = [
      "ssh ops@kv-9 true",
      "systemctl stop kv ssh",
      "cat /etc/kv/env /etc/passwd",
      "curl https://hooks.example.test/a",
      "vendor-tool",
      "tools/after.sh",
    ];

    const { ending, entries, dependencies } = await drill(context, runbookOf(commands.join("\n")));

    expect(ending).toContain("are missing 7 dependencies");
    expect(entries).toEqual(dependencies);
    expect(dependencies.map(({ advice, line }) => `:${line}: ${advice}`)).toEqual(
      ["3: .*kv-9", "3: .*ops", '4: .*"kv"', "5: .*/etc/kv/env", "6: .*hooks", "7: .*vendor-tool", "8: .*after.sh"].map(
        (item) =>
          expect.stringMatching(`:${item}.*If it exists in production, .* site.*Otherwise, correct the runbook`),
      ),
    );
  });

  test.for([
    ["vendor-tool", "program vendor-tool"],
    ["sudo vendor-tool", "program vendor-tool"],
    ["timeout 5 vendor-tool 2>/dev/null", "program vendor-tool"],
    ["ssh workstation vendor-tool", "program vendor-tool"],
    ["date | vendor-tool", "program vendor-tool"],
    ["tool=vendor-tool; $tool", "program vendor-tool"],
    ["/srv/vendor/tool", "program /srv/vendor/tool"],
    ["ssh ops@workstation true 2>/dev/null", "user ops"],
    ["sudo -u ops true", "user ops"],
    ["chown ops: /root", "user ops"],
    ["systemctl stop kv", "unit kv.service"],
    ["ssh workstation 'date; systemctl enable kv'", "unit kv.service"],
    ["cat /etc/kv/env", "file /etc/kv/env"],
    ["apt-get install -y vendor-tool", "repository apt"],
  ])("excuses a stop at %j in a branch", async ([command, dependency], context) => {
    const { ending } = await drill(context, runbookOf(`if [ -d /etc ]; then ${command}; fi`));

    expect(ending).toBe(`never had ${dependency}`);
  });

  test.for([
    ["vendor-tool", "never had program vendor-tool"],
    ["apt-get install -y vendor-tool", "never had repository apt"],
    ["false; vendor-tool", "failed"],
  ])("looks into a script with %j that it runs over ssh", async ([commands, expected], context) => {
    const setup = `echo 'set -e; date; ${commands}' >/root/team.sh`;
    const runbook = runbookOf("scp /root/team.sh workstation:/tmp/\nssh workstation bash /tmp/team.sh");

    expect(await drill(context, runbook, { setup })).toMatchObject({ ending: expected });
  });

  test("records no missing file if the runbook continues", async (context) => {
    const { ending, hints } = await drill(context, runbookOf("cat /etc/kv/env || true\nsync"));

    expect({ ending, hints }).toEqual({ ending: "passed", hints: [] });
  });

  test("gives a hint although the runbook continues", async (context) => {
    const { ending, hints } = await drill(context, runbookOf("vendor-tool || true\nsync"));

    expect(ending).toBe("passed");
    expect(hints).toEqual([expect.stringMatching(/^3: .*program "vendor-tool"/)]);
  });

  const MAKE_UNIT = "printf '[Service]\\nExecStart=/bin/true' >/etc/systemd/system/own.service";
  const REMOVE_UNIT = "rm /etc/systemd/system/own.service; systemctl daemon-reload";
  const MAKE_PROGRAM = "cp /bin/true /usr/local/bin/own";
  const REMOVE_PROGRAM = "rm /usr/local/bin/own";

  test.for<readonly [string, string, Around]>([
    ["a program that it has removed", `${REMOVE_PROGRAM}\nown`, { setup: MAKE_PROGRAM }],
    ["a unit that it has made and removed", `${MAKE_UNIT}\n${REMOVE_UNIT}\nsystemctl start own`, {}],
    [
      "a user that it has removed",
      "sed -i /^own:/d /etc/passwd\nsudo -u own true",
      { setup: "echo own:x:7:7::/: >>/etc/passwd" },
    ],
    ["a file that it has made and removed", "touch /etc/own\nrm /etc/own\ncat /etc/own", {}],
    ["a backup that is missing", "cat /var/backups/none.db", {}],
    ["a backup that is missing in /etc", "if true; then cp /etc/kv/backups/none.db /tmp; fi", {}],
    ["a file that it should have created", "if false; then echo a >/etc/kv.new; fi\ncat /etc/kv.new", {}],
    ["a unit that it should have created", "cp /none /etc/systemd/system/new.service || true\nsystemctl start new", {}],
    ["another command of the same step", "if true; then false; vendor-tool; cat /etc/kv/env; fi", {}],
    ["a command that only prints that a file is missing", "ls /none/etc/kv/env", {}],
    ["a program outside its PATH", "(PATH=/nowhere; date)", {}],
  ])("fails at %s", async ([, commands, around], context) => {
    const { ending } = await drill(context, runbookOf(commands), around);

    expect(ending).toBe("failed");
  });

  test.for<readonly [string, string, Around]>([
    ["the unit own.service", "systemctl start own", { setup: MAKE_UNIT, fault: REMOVE_UNIT }],
    ["the program own", "own", { setup: MAKE_PROGRAM, fault: REMOVE_PROGRAM }],
    ["/etc/lost", "cat /etc/lost", { setup: "touch /etc/lost", fault: "rm /etc/lost" }],
  ])("fails, and says that the fault has removed %s", async ([label, commands, around], context) => {
    const result = await drill(context, runbookOf(commands), around);

    expect(result).toMatchObject({ ending: "failed", hints: [], missing: [`The fault removed ${label} from n1.`] });
  });
});

test.for(["Markdown", "bash"] as const)(
  "lists the paths that the machine never had at a stop in %s",
  async (form, context) => {
    const around = { setup: "touch /root/lost", fault: "rm /root/lost" };
    const commands = "touch /root/made\ncat /root/made /root/lost /srv/unit /srv/client.key 2>/dev/null";

    const { missing } = await drill(context, FORMS[form](commands), around);

    expect(missing).toEqual([
      "The fault removed /root/lost from n1.",
      expect.stringContaining("hosts/n1/srv/unit"),
      expect.stringMatching(/client.key.*"certificates"/),
    ]);
  },
);

test("finds a host in ssh's configuration, and a program in a login shell's PATH", async (context) => {
  const setup = `printf 'Host jump\\n  HostName workstation\\n' >/root/.ssh/config
    mkdir -p /opt/team; cp /bin/true /opt/team/team-tool; echo 'PATH=$PATH:/opt/team' >/root/.bash_profile`;

  const { ending } = await drill(context, markdownOf("ssh jump true\nbash -lc team-tool"), { setup });

  expect(ending).toBe("passed");
});

test("says where a program is that only a login shell finds", async (context) => {
  const setup = `mkdir -p /opt/kv/bin; cp /bin/true /opt/kv/bin/kv-tool; echo 'PATH=$PATH:/opt/kv/bin' >/root/.bash_profile`;

  const { dependencies } = await drill(context, markdownOf("kv-tool"), { setup });

  expect(dependencies).toMatchObject([
    { advice: expect.stringContaining("/opt/kv/bin/kv-tool on n1, which is not on") },
  ]);
});

test("reports kubectl as missing even if this computer has it", async (context) => {
  const { dependencies } = await drill(context, markdownOf("kubectl get nodes"));

  expect(dependencies).toMatchObject([{ name: "kubectl", advice: expect.not.stringContaining("not on the PATH") }]);
});

test.for([
  ["die() { echo $1; exit 9; }\nvendor-tool || die sorry", "never had program vendor-tool"],
  ["if ! command -v vendor-tool; then\necho sorry\nexit 9\nfi", "never had program vendor-tool"],
  ["case a in\na) vendor-tool ;;\nesac", "never had program vendor-tool"],
  ["vendor-tool || true\nexit 9", "failed"],
  ["fallback() { false; }\nvendor-tool || fallback", "failed"],
  ["PATH=$PATH:/var/own; mkdir -p /var/own; cp /bin/false /var/own/tool-a\ntool-a || exit 9", "failed"],
])("ends the script %j as %j", async ([commands = "", expected], context) => {
  expect(await drill(context, FORMS.bash(commands))).toMatchObject({ ending: expected });
});

test.for([
  ["command: vendor-tool", "never had program vendor-tool"],
  ["shell: date; {{ 'vendor' }}-tool", "never had program vendor-tool"],
  ["systemd: { name: '{{ item }}', state: started }\n    loop: [ssh, kv]", "never had unit kv.service"],
  ["file: { path: /root, owner: ops }", "never had user ops"],
  ["command: date\n    become: true\n    become_user: ops", "never had user ops"],
  ["lineinfile: { path: /etc/kv/env, line: a }", "never had file /etc/kv/env"],
  ["command: ls /none", "failed"],
])("ends the task %j under a condition as %j", async ([task, expected], context) => {
  expect(await drill(context, playbookOf(`${task}\n    when: true`))).toMatchObject({ ending: expected });
});

test("excuses a playbook that logs in as a missing user", async (context) => {
  const runbook = playbookOf("command: date");
  const code = runbook.code?.map((playbook) => ({ ...playbook, vars: { ansible_user: "ops" } })) ?? [];

  expect(await drill(context, { ...runbook, code })).toMatchObject({ ending: "never had user ops" });
});

test.for([
  ["ansible.builtin.apt: { name: vendor-tool, update_cache: true, update_cache_retries: 1 }", "apt-get"],
  ["package: name={{ item }}\n    loop: [vendor-tool]", "apt-get"],
  ["yum: { name: vendor-tool }", "dnf"],
] as const)("excuses the task %j, which finds no packages, until %s is a stub", async ([task, name], context) => {
  const result = await drill(context, playbookOf(task));
  expect(result).toMatchObject({
    ending: expect.stringMatching(/^never had repository/),
    hints: [expect.stringMatching(` ${name} .*"stubs"`)],
  });

  const cluster = await (started ??= startMachines(context));
  const { machine: node } = cluster.nodes[0] as ClusterNode;
  const stubs = [{ kind: "program", name, place: "" }] as const;
  for (const driver of [node, cluster.workstation]) {
    const machine = machineOf(driver, run);
    await installStubs(machine, stubs);
    context.onTestFinished(async () => void (await machine.run(`rm /usr/local/sbin/${name}`)));
  }

  expect(await drill(context, playbookOf(task))).toMatchObject({ ending: "passed" });
  expect(stubsRunOn(node.disk, stubs)).toEqual(stubs);
});

test("fails with a hint if a program that cannot be read misses a dependency", async (context) => {
  const script = '#!/usr/bin/perl\nsystem("systemctl start kv") == 0 or exit 1;\n';

  const result = await drill(context, codeOf("r.pl", script, "n1"));

  expect(result).toMatchObject(failureWithHint(1, 'service "kv"'));
});
