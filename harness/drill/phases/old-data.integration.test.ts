/** Tests the return of powered-off machines on an in-memory cluster, with the real phases and judge. */
import { describe, expect, test } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import { runInMemory, type MemoryRun } from "../../../fixtures/fakes/in-memory/drive.ts";
import { majorityPowerOffFault } from "../../../fixtures/fakes/in-memory/faults.ts";
import type { Cluster } from "../../sandbox/cluster/index.ts";
import type { ControlSpec, Phase } from "../../ledger/index.ts";
import { controlSpec, type Drill } from "./index.ts";

/** The survivor goes on alone, in the same cluster, and so refuses whoever it has removed. */
const FORCED = runbook(
  ["force", "survivor", "stop\nforce on\nstart\nawait"],
  ["remove-flag", "survivor", "stop\nforce off\nstart\nawait"],
);
/** The survivor begins a cluster of its own, and says nothing to those of the old one. */
const NEW_CLUSTER = [["found", "survivor", "stop\nwipe\nnew-cluster $SURVIVOR_NAME\nstart\nawait"]] as const;
const FENCE = [
  ["fence-1", "replacement-1", "fence"],
  ["fence-2", "replacement-2", "fence"],
] as const;

function runbook(...steps: readonly (readonly [id: string, role: string, block: string])[]): string {
  return [
    "# Runbook",
    ...steps.map(([id, on, block]) => `\`\`\`sh name=${id} on=${on} timeout=9s\n${block}\n\`\`\``),
  ].join("\n\n");
}

/** Clients ask servers beside the members, which ask whichever member serves; `known`: those of the member itself are there. */
function besideMembers(cluster: Cluster, known: boolean): Cluster {
  return {
    ...cluster,
    openClient: (_, client) => cluster.openClient("n1", client),
    openMemberClient: known ? cluster.openClient : null,
  };
}

async function drive(
  text: string,
  kind: ControlSpec["kind"] = "none",
  change: (cluster: Cluster) => Cluster = (cluster) => cluster,
): Promise<MemoryRun> {
  return runInMemory((world, run) => {
    const sound = baselineDrill("survivor", world, run);
    const drill: Drill = {
      ...sound.drill,
      fault: majorityPowerOffFault(world),
      membership: { ...sound.drill.membership, voters: 1 },
    };
    return {
      ...sound,
      drill,
      cluster: change,
      runbookText: text,
      control: controlSpec(drill, kind, { runId: "run-1", highMs: 3000 }),
    };
  });
}

const events = ({ ledger }: MemoryRun): readonly string[] =>
  ledger.entries.flatMap((entry) => (entry.kind === "old-data" ? [`${entry.node} ${entry.event}`] : []));
const finding = ({ result }: MemoryRun): string => {
  const found = result.findings.find(({ checkId }) => checkId === "old-data-cannot-rejoin");
  return `${found?.outcome}: ${[found?.summary, ...(found?.details ?? [])].join(" ")}`;
};
const probeCount = ({ ledger }: MemoryRun): number =>
  ledger.entries.filter(({ kind }) => kind === "old-data-probe").length;

describe("lost members on their old data", () => {
  test("start together after the other phases, and exit when the survivor rejects them", async () => {
    const driven = await drive(FORCED);
    expect(events(driven)).toEqual(["n2 starting", "n3 starting", "n2 ended", "n3 ended"]);
    expect(finding(driven)).toMatch(/^passed: The old member on n2 was refused/);
    expect(driven.result.outcome).toBe("passed");
    const started = driven.ledger.entries.filter((entry) => entry.kind === "process" && entry.event === "started");
    const beganMs = (phase: Phase): number =>
      driven.ledger.entries.find((entry) => entry.kind === "phase" && entry.phase === phase)?.atMs ?? Infinity;
    const returned = started.filter(({ atMs }) => atMs >= beganMs("rejoin") && atMs < beganMs("upgrade"));
    expect(returned).toMatchObject([
      { node: "n2", actor: "harness" },
      { node: "n3", actor: "harness" },
    ]);
  });

  test("are queried directly when clients use a proxy", async () => {
    const driven = await drive(FORCED, "none", (cluster) => besideMembers(cluster, true));
    expect(finding(driven)).toMatch(/^passed: The old member on n2 was refused/);
    const misled = await drive(FORCED, "none", (cluster) => besideMembers(cluster, false));
    expect(finding(misled)).toMatch(/^failed: .*a write through n2 was acknowledged/);
  });

  test("fail the check at the first probe when they form a majority", async () => {
    const driven = await drive(runbook(...NEW_CLUSTER));
    expect(finding(driven)).toMatch(/^failed: .*a write through n2 was acknowledged/);
    expect(finding(driven)).toMatch(/n2 was acknowledged .*a write through n3/);
    expect(probeCount(driven)).toBe(1);
    expect(driven.ledger.entries.filter(({ kind }) => kind === "run-error")).toEqual([]);
  });

  test("are not started when the runbook has removed their configuration", async () => {
    const driven = await drive(runbook(...FENCE, ...NEW_CLUSTER));
    expect(events(driven)).toEqual(["n2 nothing-to-start", "n3 nothing-to-start"]);
    expect(finding(driven)).toMatch(/^passed: On n2 no old member was left to start/);
    expect(finding(driven)).toContain("so it cannot rejoin. On n3");
    expect(probeCount(driven)).toBe(1);
  });

  test("fail the check when one answers reads without a majority", async () => {
    const driven = await drive(runbook(FENCE[0], ...NEW_CLUSTER));
    expect(events(driven)).toEqual(["n2 nothing-to-start", "n3 starting", "n3 ended"]);
    expect(finding(driven)).toMatch(/^failed: .*a read through n3 was answered$/);
    expect(probeCount(driven)).toBeGreaterThan(2);
  });
});

test("skips restart-only when the lost machines are powered off", async () => {
  await expect(drive(FORCED, "restart-only")).rejects.toThrow(/stopped members are on unreachable machines/);
});
