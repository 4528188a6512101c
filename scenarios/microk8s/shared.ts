/** Fields that the MicroK8s drills share. In these drills the datastore is down, and one node has intact data. */
import { defineDrill, microk8s, type DeclaredDrill, type DrillDefinition, type ExpectedFailure } from "drillbook";
import { join } from "node:path";

export const MICROK8S_DRILL_DEFAULTS: Omit<
  DrillDefinition,
  "case" | "title" | "proves" | "fault" | "roles" | "expected"
> = {
  cluster: microk8s({ workloadKind: "keys" }),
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

/** Declares the case `name` of scenarios/microk8s/`folder` again, with kube-apiserver on kine in place of `dqlite-demo`. */
export function withApiServer(folder: string, cases: readonly DrillDefinition[], name: string): DeclaredDrill {
  const drill = cases.find((candidate) => candidate.case === name);
  if (drill === undefined) throw new RangeError(`${folder} has no case ${name}`);
  const { expected = { kind: "passed" }, runbook, title } = drill;
  const sourcePath = (file: string): string => join("..", folder, file);
  return defineDrill({
    ...drill,
    title: `${title}, with its API`,
    cluster: microk8s(),
    runbook: sourcePath(typeof runbook === "string" ? runbook : "runbook.md"),
    expected: expected.kind === "passed" ? expected : withApiFailures(expected, sourcePath(expected.corrected.runbook)),
  });
}

/** Adds the checks that also fail with an API server: lost revisions are reused, so watchers may miss events. */
function withApiFailures(expected: ExpectedFailure, correctedRunbook: string): ExpectedFailure {
  const { mayAlsoFail = [], corrected, findings } = expected;
  const failure = { ...expected, corrected: { ...corrected, runbook: correctedRunbook } };
  if (!findings.includes("acknowledged-writes-kept")) return failure;
  return {
    ...failure,
    findings: [...findings, "revision-monotonic"],
    mayAlsoFail: [...mayAlsoFail, "watches-complete"],
  };
}
