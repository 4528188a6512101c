/** Surveys machines that answer from a list. missing-dependencies.slow.test.ts asks real ones. */
import { expect, test } from "vitest";
import { parse } from "yaml";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { installedSiteFiles } from "../../../fixtures/helpers/sites/installed-site.ts";
import { siteFiles } from "../../../fixtures/helpers/sites/site-files.ts";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { judge } from "../../analysis/judge/index.ts";
import { renderVerdict, runReport } from "../../analysis/report/index.ts";
import { DrillError } from "../../core/index.ts";
import { etcd } from "../../index.ts";
import type { LedgerEntry, StepEntry } from "../../ledger/index.ts";
import { listDependencies, resolvePlan, type Runbook } from "../../runbook/index.ts";
import { inventoryOf } from "../../sandbox/cluster/index.ts";
import { loadSite } from "../../sandbox/site/index.ts";
import { DependencyWatch } from "./missing-dependencies.ts";
import { Survey } from "./survey.ts";

const COMMON = ["program sync", "program systemctl", "program cat", "program sudo"];
const OFF_PATH = ["executable /srv/kv/bin/etcdctl"];

interface Setting {
  readonly on?: string;
  /** Whether the site's own installer has built the machines. */
  readonly isInstalled?: boolean;
  /** What the member answers. The workstation has only `COMMON` and etcdctl. */
  readonly answers?: readonly string[];
  readonly changes?: readonly { readonly node: string; readonly path: string }[];
}

async function survey(commands: string, { answers = [], changes = [], isInstalled, on = "n1" }: Setting = {}) {
  const files = isInstalled ? installedSiteFiles({ names: ["n1"] }) : siteFiles({ members: 1 });
  const platform = etcd({ site: loadSite("site", writeFiles(files)) });
  const roles = { preparation: [], recovery: ["failed"] };
  const env = { nodes: ["n1"], members: ["n1"], roles, inventory: inventoryOf(platform) };
  const source = sourceOf(`~~~sh\nsync\n${commands}\n~~~\n`, { steps: [{ block: "sync", on }] });
  const { snippets } = resolvePlan(source, env);
  const runbook = { dependencies: listDependencies(snippets, env, {}), snippets };

  const surveys = new Map([
    ["n1", new Survey([...COMMON, ...answers])],
    ["workstation", new Survey([...COMMON, "program etcdctl"])],
  ]);

  const entries: LedgerEntry[] = [];
  const machine = { commandPrefix: () => [], disk: { exists: () => false } };
  const context = {
    changeLog: { changes },
    cluster: { nodes: [{ name: "n1", machine }], workstation: machine },
    drill: { platform },
    ledger: { record: (entry: LedgerEntry) => entries.push(entry), subscribe: () => {} },
    run: { clock: { nowMs: () => 1 } },
    substrate: { engine: null },
  };
  const watch = new DependencyWatch(context as never, runbook as Partial<Runbook> as Runbook);
  await watch
    .checkMachines(async () => surveys)
    .catch((error: unknown) => {
      // A gap ends the drill with this error. Any other would hide why nothing was recorded.
      if (!(error instanceof DrillError)) throw error;
    });

  return { entries, watch };
}

function verdictOf(entries: readonly LedgerEntry[]): string {
  const healthy = healthyLedger();
  const ledger = { ...healthy, entries: [...entries, ...healthy.entries] };
  return renderVerdict(runReport(ledger, judge(ledger)), { color: false, reportFile: null });
}

/** Reads the lines that are not indented, after the heading. */
function siteYamlIn(verdict: string): unknown {
  const lines = verdict.split("\n").filter((line) => /^\S/.test(line));
  return parse(lines.slice(1).join("\n"));
}

test("lists each gap once, with one piece of site.yaml for all", async () => {
  const { entries } = await survey(
    `systemctl stop haproxy
page-team start
sudo -u deploy sync
cat /etc/passwd | jq .
etcdctl --cacert /pki/ca.pem --cert /pki/admin.pem --key /pki/admin-key.pem member list
systemctl start haproxy
page-team done`,
    { answers: ["program etcdctl", "path /etc/passwd"] },
  );

  expect(entries).toHaveLength(7);
  expect(siteYamlIn(verdictOf(entries))).toEqual({
    stubs: ["haproxy.service", "page-team"],
    users: { deploy: {} },
    packages: ["jq"],
    certificates: [{ ca: "/pki/ca.pem" }, { cert: "/pki/admin.pem", key: "/pki/admin-key.pem", usage: "client" }],
  });
});

test.for(["n1", "failed", "each member"])("reports a program that is off the PATH on %s", async (on) => {
  const { entries } = await survey("etcdctl version", { on, answers: [...OFF_PATH, "login-program etcdctl"] });
  const verdict = verdictOf(entries);

  expect(verdict).toMatch(/\/srv\/kv\/bin\/etcdctl on n1, which is not on the PATH/);
  expect(verdict).not.toContain("package");
  expect(siteYamlIn(verdict)).toEqual({ variables: { PATH: expect.stringMatching(/\/bin:\/srv\/kv\/bin$/) } });
});

test.for([
  { definition: "restore_member() { sync; }", isHinted: false },
  { definition: "sync", isHinted: true },
])(
  "advises a package for an unknown command only if it is no function: $definition",
  async ({ definition, isHinted }) => {
    const { watch } = await survey(`${definition}\nsync && restore_member`);
    const outputTail = "bash: line 1: restore_member: command not found\n";
    const step = { kind: "step", node: "n1", status: "ran", exitCode: 127, command: "restore_member", outputTail };

    const { hint } = watch.withFindings(step as StepEntry) as StepEntry;

    expect(hint !== undefined).toBe(isHinted);
  },
);

test("accepts a program that only the login shell finds, if the command starts one", async () => {
  const { entries } = await survey("bash -lc etcdctl", { answers: ["program bash", "login-program etcdctl"] });

  expect(entries).toEqual([]);
});

test.for([
  ["sudo etcdctl version", "not on the PATH of sudo"],
  ["/usr/bin/etcdctl version", "but there is /srv/kv/bin/etcdctl"],
  ["systemctl start etcd-backup", "add its file to a host"],
])("gives advice and no entry for %j", async ([command = "", advice = ""]) => {
  const { entries } = await survey(command, { answers: [...OFF_PATH, "program etcdctl"] });

  expect(entries).toMatchObject([{ advice: expect.stringContaining(advice) }]);
  expect(entries[0]).not.toHaveProperty("siteEntry");
});

test("gives no advice to add a missing file to a directory that a step has made", async () => {
  const command = "cat /srv/dumps/latest";
  const changes = [{ node: "n1", path: "/srv/dumps", after: { type: "folder" } }];
  const { watch } = await survey(command, { answers: ["asked /srv/dumps/latest"], changes });
  const step = { kind: "step", status: "ran", exitCode: 1, node: "n1", command, outputTail: "" } as StepEntry;

  expect((watch.withFindings(step) as StepEntry).missing).toBe("The machine n1 never had /srv/dumps/latest.");
});

test.for([
  { when: "a file of that name has changed elsewhere", node: "n1", path: "/etc/kv/env", isNamed: true },
  { when: "only another machine has had it", node: "n2", path: "/srv/copy/env", isNamed: true },
  { when: "a step has made and removed it", node: "n1", path: "/srv/copy/env", isNamed: false },
])("names a path after a stop if $when: $isNamed", async ({ isNamed, node, path }) => {
  const command = "cat /srv/copy/env";
  const { watch } = await survey(command, { answers: ["asked /srv/copy/env"], changes: [{ node, path }] });
  const step = { kind: "step", status: "ran", exitCode: 1, node: "n1", command, outputTail: "" } as StepEntry;

  const { missing } = watch.withFindings(step) as StepEntry;

  expect((missing ?? "").includes("n1 never had /srv/copy/env")).toBe(isNamed);
});

test.for([
  { command: "jq . /etc/hosts", exitCode: 127, outputTail: "bash: line 1: jq: command not found\n" },
  { command: "sudo -u deploy sync", exitCode: 1, outputTail: "" },
  { command: "systemctl start haproxy", exitCode: 5, outputTail: "" },
  { command: "cat /etc/kv/env", exitCode: 1, outputTail: "" },
])("excuses a stop at $command only if no installer has built the machines", async (stop) => {
  const step = { kind: "step", status: "ran", node: "n1", ...stop } as StepEntry;
  const answers = ["path /etc/hosts", "asked /etc/kv/env"];

  const described = await survey(stop.command, { answers });
  expect(described.entries).toHaveLength(1);

  const installed = await survey(stop.command, { answers, isInstalled: true });
  const { hint, missing, neverHad } = installed.watch.withFindings(step) as StepEntry;
  expect(installed.entries).toEqual([]);
  expect(neverHad).toBeUndefined();
  expect(hint ?? missing).toContain("make your installer add it");
});

test("stops before the fault for a host that installed machines cannot reach", async () => {
  const { entries } = await survey("ssh vault.example.com sync", { answers: ["program ssh"], isInstalled: true });

  expect(entries).toMatchObject([{ kind: "missing-dependency", need: "host" }]);
});
