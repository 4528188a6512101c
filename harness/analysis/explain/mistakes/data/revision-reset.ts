import { hasStartedEmpty } from "../../facts/cluster.ts";
import { startedMembers, stepsThatStarted } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";

export const revisionReset: Mistake = {
  id: "revision-reset",
  source: "https://kubernetes.io/docs/reference/using-api/api-concepts/#resource-versions",
  isSideEffect: true,

  find(run) {
    const hasDataBack = run.lostWrites.length === 0 && !run.hasFailed("converged");
    if (run.program !== "dqlite" || !hasDataBack || !run.hasFailed("revision-monotonic")) return undefined;

    const members = startedMembers(run);
    const [first] = members.toSorted((left, right) => left.firstStart.startedAtMs - right.firstStart.startedAtMs);
    if (first === undefined || !members.every(hasStartedEmpty)) return undefined;

    return {
      summary: "The new datastore caused a revision rollback in dqlite.",
      steps: stepsThatStarted(run, first.firstStart),
      action: "started a new datastore.",
      checkId: "revision-monotonic",
    };
  },
};
