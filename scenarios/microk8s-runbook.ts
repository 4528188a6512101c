/** Fields that the MicroK8s drills share. In these drills the datastore is down, and one node has intact data. */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Drill, DrillDefinition, ExpectedFailure } from "../harness/drill/index.ts";
import { dqlite, microk8s } from "../harness/cluster/index.ts";

/** Stand-ins for the `microk8s` and `snap` commands (docs/fidelity.md). */
export const MICROK8S_COMMANDS: Readonly<Record<string, string>> = Object.fromEntries(
  ["microk8s", "snap"].map((name) => [name, fileURLToPath(new URL(`../fixtures/microk8s/${name}`, import.meta.url))]),
);

export const MICROK8S_DRILL_DEFAULTS: Omit<
  DrillDefinition,
  "case" | "title" | "proves" | "fault" | "roles" | "expected"
> = {
  cluster: dqlite({ members: 3, nodeCommands: MICROK8S_COMMANDS }),
  detection: { kind: "no-member-serves" },
  // The RTO comes from the runbook, which says that the recovery takes up to ten minutes.
  objectives: { rto: "10m", rpo: "0s" },
  membership: { voters: 3, clusterId: "kept", revisionMayGoBack: false },
  controls: {
    recoveryOnly: {
      kind: "not-applicable",
      reason: "the runbook is meant for a cluster that is down, and begins by stopping every node",
    },
  },
  settings: {
    // All nodes are down, so the runbook can start without waiting for a possible election.
    unavailableForMs: 3000,
    // A long warm-up, so that the cluster is steady before the fault even if a write hits dqlite's database lock.
    warmUpMs: 9000,
  },
};

type DeclaredDrill = Omit<Drill, "id">;

/** Copies the drill `name` from scenarios/`folder`, but with kube-apiserver on kine in place of `dqlite-demo`. */
export function withApiServer(folder: string, drills: readonly DeclaredDrill[], name: string): DeclaredDrill {
  const drill = drills.find((candidate) => candidate.case === name);
  if (drill === undefined) throw new RangeError(`${folder} has no case ${name}`);
  const { expected, runbook, title } = drill;
  const sourcePath = (file: string): string => join("..", folder, file);
  return {
    ...drill,
    title: `${title}, with its API`,
    system: microk8s({ members: 3, nodeCommands: MICROK8S_COMMANDS }),
    runbook: runbook && sourcePath(runbook),
    expected: expected.kind === "passed" ? expected : withApiFailures(expected, sourcePath(expected.corrected.runbook)),
  };
}

/** Adds the checks that also fail with an API server: lost revisions are reused, so watchers may miss events. */
function withApiFailures(expected: ExpectedFailure, correctedRunbook: string): ExpectedFailure {
  const { mayAlsoFail = [], corrected, findings } = expected;
  const failure = { ...expected, corrected: { ...corrected, runbook: correctedRunbook } };
  if (!findings.includes("acknowledged-writes-kept")) return failure;
  return { ...failure, findings: [...findings, "revision-not-back"], mayAlsoFail: [...mayAlsoFail, "watches-told"] };
}
