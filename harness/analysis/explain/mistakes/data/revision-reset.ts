import { hasStartedEmpty } from "../../facts/cluster.ts";
import { startedMembers, stepsThatStarted } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";

export const revisionReset: Mistake = {
  id: "revision-reset",
  source: "https://kubernetes.io/docs/reference/using-api/api-concepts/#resource-versions",
  isSideEffect: true,

  find(run) {
    const hasDataBack = run.lostWrites.length === 0 && !run.hasFailed("converged");
    const summary = run.summaryOf("revision-monotonic");
    if (run.program !== "dqlite" || !hasDataBack || summary === undefined) return undefined;

    const members = startedMembers(run);
    const [first] = members.toSorted((left, right) => left.firstStart.startedAtMs - right.firstStart.startedAtMs);
    if (first === undefined || !members.every(hasStartedEmpty)) return undefined;

    return {
      summary,
      steps: stepsThatStarted(run, first.firstStart),
      action: "started a new datastore, which caused a revision rollback.",
      fix: "MicroK8s has no revision bump. Restart every client that watches the API.",
      checkId: "revision-monotonic",
    };
  },
};
