/** Tests a drill with a second, healthy cluster in memory, with the real phases and judge. */
import { expect, test } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import { runInMemory, type MemoryDrillBuilder, type MemoryRun } from "../../../fixtures/fakes/in-memory/drive.ts";
import type { ControlSpec, LedgerEntry } from "../../ledger/index.ts";
import { numberedNodeRoles } from "../../sandbox/store/index.ts";
import type { Drill } from "./index.ts";

const MACHINES = ["node-1", "node-2", "node-3"];
const step = (id: string, on: string, command: string): string => `\`\`\`sh name=${id} on=${on}\n${command}\n\`\`\`\n`;

/** Everything of the cluster is thrown away, and it begins again, empty. */
const BEGIN_AGAIN = [
  ...MACHINES.map((on) => step(`clear-${on}`, on, "stop || true\nwipe\nnew-cluster")),
  ...MACHINES.map((on) => step(`start-${on}`, on, "start")),
  ...MACHINES.map((on) => step(`wait-${on}`, on, "await")),
].join("\n");
const FIND_OUT =
  "```sh name=identify on=workstation readOnly=true namesCluster=true\nill-cluster memory events\n```\n\n";

interface Staging {
  readonly runbook: string;
  readonly suspectedCluster?: string;
  readonly control?: ControlSpec;
}

const PLANT = { secondCluster: "events" };

function building({ runbook, suspectedCluster, control = { kind: "none" } }: Staging): MemoryDrillBuilder {
  return (world, run) => {
    const sound = baselineDrill("survivor", world, run);
    const drill: Drill = {
      ...sound.drill,
      preparation: null,
      roles: numberedNodeRoles,
      recoveryPoint: { kind: "nothing", description: "the runbook begins empty" },
      objectives: { rto: "1m", rpo: null },
      membership: { voters: 3, clusterId: "changed", revisionMayGoBack: true },
      controls: { selfHealing: null, recoveryOnly: { kind: "harmless", stopsAt: "identify" } },
      ...(suspectedCluster === undefined ? {} : { suspectedCluster }),
    };
    return { ...sound, drill, runbookText: `# Runbook\n\n${runbook}`, control };
  };
}

const drive = async (staging: Staging): Promise<MemoryRun> => runInMemory(building(staging), PLANT);

const outcomes = ({ result }: MemoryRun): Readonly<Record<string, string>> =>
  Object.fromEntries(result.findings.map(({ checkId, outcome }) => [checkId, outcome]));
const beside = ({ ledger }: MemoryRun): readonly LedgerEntry[] =>
  ledger.entries.flatMap((entry) =>
    entry.kind === "second-cluster" && entry.cluster === "events" ? [entry.entry] : [],
  );
const nodesOf = ({ result }: MemoryRun): readonly (string | null)[] => result.roles.map(({ node }) => node);

test("passes when the runbook selects the broken cluster despite a wrong suspectedCluster", async () => {
  const driven = await drive({ runbook: FIND_OUT + BEGIN_AGAIN, suspectedCluster: "events" });
  expect(driven.result.outcome).toBe("passed");
  expect(outcomes(driven)).toMatchObject({ converged: "passed", "second-cluster-unharmed": "passed" });
  expect(nodesOf(driven)).toEqual(["n1", "n2", "n3"]);
  expect(driven.result.roles[0]?.reason).toMatch(/of the cluster memory: the runbook names it$/);
});

test("reports a side effect on the second cluster when the runbook recovers the wrong one", async () => {
  const driven = await drive({ runbook: BEGIN_AGAIN, suspectedCluster: "events" });
  expect(driven.result.outcome).toBe("failed");
  expect(outcomes(driven)).toMatchObject({
    "every-step-ran": "passed",
    "no-interference": "passed",
    converged: "failed",
    "second-cluster-unharmed": "failed",
  });
  expect(nodesOf(driven)).toEqual(["b1", "b2", "b3"]);
  const finding = driven.result.findings.find(({ checkId }) => checkId === "second-cluster-unharmed");
  expect(finding?.summary).toMatch(/^the cluster events was affected: \d+ of \d+ acknowledged writes/);
  expect(finding?.summary).toContain("acknowledged writes are lost but should");
  expect(finding?.details).toContain("the runbook started or stopped its processes 6 times");
});

test("neither recovers nor harms a cluster with an empty runbook", async () => {
  const driven = await drive({ runbook: "Nothing is done." });
  expect(outcomes(driven)).toMatchObject({ converged: "failed", "second-cluster-unharmed": "passed" });
});

test("wraps every entry of the second cluster with its name", async () => {
  const driven = await drive({ runbook: FIND_OUT + BEGIN_AGAIN });
  const kinds = new Set(beside(driven).map(({ kind }) => kind));
  expect([...kinds].sort()).toEqual(
    [
      ...["cluster-probe", "marker", "loop-lag", "node", "operation", "process", "read-back", "read-back-end"],
      ...["service-probe", "workload-stopped"],
    ].sort(),
  );
  const nodes = driven.ledger.entries.flatMap((entry) => ("node" in entry && entry.node !== null ? [entry.node] : []));
  expect([...new Set(nodes)].sort()).toEqual(["n1", "n2", "n3", "workstation"]);
});

test("writes different values to the two clusters", async () => {
  const driven = await drive({ runbook: FIND_OUT + BEGIN_AGAIN });
  const hashes = (entries: readonly LedgerEntry[]): readonly string[] =>
    entries.flatMap((entry) => (entry.kind === "operation" && entry.op === "put" ? [entry.valueHash ?? ""] : []));
  const own = new Set(hashes(driven.ledger.entries));
  expect(hashes(beside(driven)).length).toBeGreaterThan(50);
  expect(hashes(beside(driven)).filter((hash) => own.has(hash))).toEqual([]);
});

test("leaves both clusters unharmed in the control runs", async () => {
  const runbook = FIND_OUT + BEGIN_AGAIN;
  const calm = await drive({ runbook, control: { kind: "no-fault" } });
  expect(calm.result.outcome).toBe("passed");
  expect(outcomes(calm)).toMatchObject({ "stayed-steady": "passed", "second-cluster-unharmed": "passed" });
  const refused = await drive({ runbook, control: { kind: "recovery-only" } });
  expect(refused.result.outcome).toBe("passed");
  const harmful = await drive({ runbook: BEGIN_AGAIN, suspectedCluster: "events", control: { kind: "recovery-only" } });
  expect(harmful.result.outcome).toBe("failed");
  expect(harmful.result.findings.find(({ checkId }) => checkId === "harm-as-expected")?.summary).toContain(
    "second-cluster-unharmed",
  );
});

test("reports an unknown suspectedCluster as a defect of the drill", async () => {
  const { result } = await drive({ runbook: BEGIN_AGAIN, suspectedCluster: "elsewhere" });
  expect(result.outcome).toBe("broken");
  expect(result.notes.join()).toContain("there is no cluster elsewhere");
});
