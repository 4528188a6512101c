/** Determines the failure states of an unhealthy cluster. Many different mistakes lead to the same few states. */
import { memoize } from "../../../core/index.ts";
import type { FailedRun } from "../diagnosis.ts";
import { membersOf } from "../facts/members.ts";
import { dataMissing } from "./data.ts";
import { memberDown, noQuorum, split } from "./membership.ts";
import { exits, noWrites, outsideUnit, staleProcess } from "./processes.ts";
import type { State, StateId } from "./state.ts";

/** The states of a run, causes before their consequences. */
export const statesOf = memoize((run: FailedRun): readonly State[] => {
  // The members of a new cluster rightly lack the old data.
  if (run.ledger.header.spec.replacesCluster) return [];

  const states = [outsideUnit, dataMissing, staleProcess, exits, split, noQuorum].flatMap((find) => find(run));

  // These two states are the least specific, so they apply only to members that no other state covers.
  for (const find of [memberDown, noWrites]) {
    const named = new Set(states.flatMap(({ members }) => members));
    const others = membersOf(run).filter((member) => !named.has(member));
    states.push(...find(run, others));
  }
  return states;
});

/**
 * Returns a failure state's summary without its log quote. A mistake can reuse this as its own summary, so that the
 * verdict prints the sentence only once.
 */
export function summaryOfState(run: FailedRun, stateId: StateId): string | undefined {
  const state = statesOf(run).find(({ id }) => id === stateId);
  return state?.condition ?? state?.summary;
}
