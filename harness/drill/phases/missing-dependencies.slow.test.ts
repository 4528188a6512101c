/** Tests on real machines which missing dependencies stop a drill before its fault, and which failures get a hint. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, type TestContext } from "vitest";
import { sourceOf } from "../../../fixtures/in-memory/runbook.ts";
import { programsOrSkip } from "../../../fixtures/live/programs.ts";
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
  listLiteralPaths,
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
    literalPaths: listLiteralPaths(plan.snippets),
  };
}

function codeOf(file: string, text: string, on?: string): Runbook {
  const path = join(mkdtempSync(join(folder, "code-")), file);
  writeFileSync(path, text);

  const loaded = { ...loadCode(path, file), ...(on !== undefined && { on, machines: [on] }) };
  const code = { ...loaded, part: "recovery", case: null, timeoutMs: 60_000, hostsByGroup: { all: ["n1"] } } as const;
  const dependencies = listDependencies(snippetsOf(code, "recovery"), ENV, {});
  const literalPaths = listLiteralPaths(snippetsOf(code, "recovery"));
  return { file, text, sha256: "", steps: [], unset: [], code: [code], dependencies, literalPaths };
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

/** @returns `passed`, `failed`, or the message of a broken run; and each hint after its line. */
async function drill(context: TestContext, unopened: Runbook, { fault = "true", setup = "true" }: Around = {}) {
  const cluster = await (started ??= startMachines(context));
  const onNode = async (command: string) =>
    runOn((cluster.nodes[0] as ClusterNode).machine, command, { ...run, timeoutMs: 30_000 });

  const entries: LedgerEntry[] = [];
  const ledger = {
    record: (entry: LedgerEntry) => void entries.push(entry),
    flush: () => {},
    subscribe: () => new DisposableStack(),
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
    await onNode(fault);
    await changeLog.start();

    const options = { runbook, cluster, changeLog, run, recorder: ledger, bindings: [], variant: null };
    const isSuccess = await executeRunbook({ ...options, part: "recovery" });
    ending = isSuccess ? "passed" : "failed";
  } catch (error) {
    if (!(error instanceof DrillError)) throw error;
    ending = error.message;
  }

  const withHints = entries.map((entry) => dependencies.withHint(entry));
  const missing = withHints.flatMap((entry) =>
    entry.kind === "step" && entry.missing ? entry.missing.split("\n") : [],
  );
  const hints = withHints.flatMap((entry) =>
    entry.kind === "step" && entry.hint ? `${entry.line}: ${entry.hint}` : [],
  );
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
    ["vendor-tool", 'program "vendor-tool"'],
    ["sudo vendor-tool", 'program "vendor-tool"'],
    ["timeout 5 vendor-tool", 'program "vendor-tool"'],
    ["ssh workstation vendor-tool", 'program "vendor-tool"'],
    ["/srv/vendor/tool", 'program "/srv/vendor/tool"'],
    ["ssh kv-9 true", 'called "kv-9"'],
    ["ssh ops@workstation true", 'user "ops"'],
    ["sudo -u ops true", 'user "ops"'],
    ["chown ops: /root", 'user "ops"'],
    ["systemctl stop kv", 'service "kv"'],
    ["systemctl enable kv", 'service "kv"'],
  ])("fails with a hint if %j stops in a branch", async ([command, missingDependency], context) => {
    const result = await drill(context, runbookOf(`if [ -d /etc ]; then ${command}; fi`));

    expect(result).toMatchObject(failureWithHint(3, missingDependency));
  });

  test("fails with a hint if it stops in a branch for a file of settings", async (context) => {
    const result = await drill(context, runbookOf("if [ -d /etc ]; then cat /etc/kv/env; fi"));

    expect(result).toMatchObject(failureWithHint(3, "/etc/kv/env"));
  });

  test.for(["apt-get install -y vendor-tool", "apt install -y vendor-tool"])(
    "fails with a hint if %j finds no packages",
    async (command, context) => {
      const result = await drill(context, runbookOf(command));

      expect(result).toMatchObject(failureWithHint(3, "apt cannot install packages"));
    },
  );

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
    ["a unit that the fault has removed", "systemctl start own", { setup: MAKE_UNIT, fault: REMOVE_UNIT }],
    ["a program that the fault has removed", "own", { setup: MAKE_PROGRAM, fault: REMOVE_PROGRAM }],
    ["a program that it has removed", `${REMOVE_PROGRAM}\nown`, { setup: MAKE_PROGRAM }],
    ["a unit that it has made and removed", `${MAKE_UNIT}\n${REMOVE_UNIT}\nsystemctl start own`, {}],
    [
      "a user that it has removed",
      "sed -i /^own:/d /etc/passwd\nsudo -u own true",
      { setup: "echo own:x:7:7::/: >>/etc/passwd" },
    ],
    ["a file that it has made and removed", "touch /etc/own\nrm /etc/own\ncat /etc/own", {}],
    ["a backup that is missing", "cat /var/backups/none.db", {}],
    ["a program outside its PATH", "(PATH=/nowhere; date)", {}],
  ])("fails at %s", async ([, commands, around], context) => {
    const { ending, hints } = await drill(context, runbookOf(commands), around);

    expect({ ending, hints }).toEqual({ ending: "failed", hints: [] });
  });
});

test.for(["Markdown", "bash"] as const)(
  "lists the paths that the machine never had at a stop in %s",
  async (form, context) => {
    const around = { setup: "touch /root/lost", fault: "rm /root/lost" };
    const commands = "touch /root/made\ncat /root/made /root/lost /srv/unit /srv/client.key 2>/dev/null";

    const { missing } = await drill(context, FORMS[form](commands), around);

    expect(missing).toEqual([
      expect.stringContaining("hosts/n1/srv/unit"),
      expect.stringMatching(/client.key.*"certificates"/),
    ]);
  },
);

test("lists an SSH user at a stop without output", async (context) => {
  const { missing } = await drill(context, markdownOf("if true; then ssh ops@workstation true 2>/dev/null; fi"));

  expect(missing).toEqual([expect.stringMatching(/"ops".*"users"/)]);
});

test("fails Markdown at a file that the fault has removed", async (context) => {
  const around = { setup: "touch /etc/lost", fault: "rm /etc/lost" };

  const { ending, hints } = await drill(context, markdownOf("cat /etc/lost"), around);

  expect({ ending, hints }).toEqual({ ending: "failed", hints: [] });
});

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

test("fails with a hint if a script reports its lack in a function", async (context) => {
  const result = await drill(context, FORMS.bash("die() { exit 9; }\nvendor-tool || die"));

  expect(result).toMatchObject(failureWithHint(4, 'program "vendor-tool"'));
});

test.for([
  ["command: vendor-tool", 'program "vendor-tool"'],
  ["systemd: { name: kv, state: started }", 'service "kv"'],
  ["file: { path: /root, owner: ops }", 'user "ops"'],
])("fails with a hint if the task %j stops under a condition", async ([task, missingDependency], context) => {
  const result = await drill(context, playbookOf(`${task}\n    when: true`));

  expect(result).toMatchObject(failureWithHint(3, missingDependency));
});

test.for([
  ["ansible.builtin.apt: { name: vendor-tool, update_cache: true, update_cache_retries: 1 }", "apt-get"],
  ["package: name={{ item }}\n    loop: [vendor-tool]", "apt-get"],
  ["yum: { name: vendor-tool }", "dnf"],
] as const)("fails with a hint if the task %j finds no packages, until %s is a stub", async ([task, name], context) => {
  const result = await drill(context, playbookOf(task));
  expect(result).toMatchObject(failureWithHint(3, ` ${name} .*"stubs"`));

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
