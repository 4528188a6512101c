/** Explains a failed run. Tries the known mistakes first, then the failure states and what the steps changed. */
import { lineOf, stepsOf } from "../changes/index.ts";
import { clusterDiffers } from "./general/cluster-differs.ts";
import { memberDiffers } from "./general/member-differs.ts";
import { fileTakenAway } from "./general/file-taken-away.ts";
import { tooSlow } from "./general/too-slow.ts";
import type { Diagnosis, FailedRun } from "./diagnosis.ts";
import type { Mistake } from "./mistakes/mistake.ts";
import { ADDRESS_OF_RUN } from "./mistakes/pasteable.ts";
import { blameSideEffects } from "./facts/side-effects.ts";
import { statesOf } from "./failure-states/index.ts";

interface Explanation extends Diagnosis {
  readonly mistake?: Mistake;
  readonly isSideEffect?: boolean;
}

/**
 * Returns every cause that the run has evidence for, causes before consequences. The first step of the first cause is
 * the one that the verdict blames.
 */
export function explain(run: FailedRun, mistakes: readonly Mistake[]): readonly Explanation[] {
  // All other rules compare the cluster with what it was before the fault.
  if (run.ledger.header.spec.replacesCluster) return [tooSlow(run)].filter((cause) => cause !== undefined);

  const known = knownMistakesOf(run, mistakes);
  const mainCauses = known.filter(({ mistake }) => !mistake?.isSideEffect);
  const secondaryCauses = known.filter(({ mistake }) => mistake?.isSideEffect);

  mainCauses.push(...blamesOfStates(run, "cause").filter((cause) => !sharesLine(cause, mainCauses)));
  mainCauses.push(...memberDiffers(run, mainCauses));

  const lastResort = mainCauses.length === 0 ? lastResortOf(run) : undefined;
  if (lastResort !== undefined && !sharesLine(lastResort, secondaryCauses)) mainCauses.push(lastResort);
  const causes = [...mainCauses, ...secondaryCauses];

  const explainedSideEffects = new Set(causes.flatMap(({ sideEffects = [] }) => sideEffects));
  // A side effect without a step may only be a consequence of a member's failure state.
  const otherSideEffects = run.sideEffects
    .filter((sideEffect) => !explainedSideEffects.has(sideEffect))
    .filter(({ steps }) => steps.length > 0 || statesOf(run).length === 0);
  const sideEffectsByName = Map.groupBy(otherSideEffects, ({ name }) => name);
  const otherCauses = [...sideEffectsByName].map(([name, sideEffects]) => ({
    ...blameSideEffects(sideEffects),
    action:
      stepsOf(sideEffects).length > 0
        ? `caused a side effect (${name}).`
        : "ended with this side effect, and Drillbook can't tell which step caused it.",
  }));
  const sideEffectCauses = [...secondaryCauses, ...otherCauses].map((cause) => ({ ...cause, isSideEffect: true }));
  return [...mainCauses, ...sideEffectCauses];
}

function knownMistakesOf(run: FailedRun, mistakes: readonly Mistake[]): readonly Explanation[] {
  const found = new Map<Mistake, Explanation>();
  const stateIds = new Set(statesOf(run).flatMap(({ cause, id }) => (cause === undefined ? [] : [id])));

  for (const mistake of mistakes) {
    if (mistake.followsFrom?.some((cause) => found.has(cause))) continue;
    if (mistake.followsFromStates?.some((id) => stateIds.has(id))) continue;

    const diagnosis = mistake.find?.(run);
    if (diagnosis === undefined) continue;

    // The user cannot paste a fix that contains an IP address which only this run had, e.g. in a quoted old value.
    const isPasteable = !ADDRESS_OF_RUN.test(diagnosis.fix ?? "");
    const fitsStore = !mistake.isFixForEtcd || run.program === "etcd";
    const fix = isPasteable && fitsStore ? diagnosis.fix : undefined;
    found.set(mistake, { ...diagnosis, fix, mistake });
  }
  return [...found.values()];
}

function blamesOfStates(run: FailedRun, kind: "cause" | "origin"): readonly Diagnosis[] {
  return statesOf(run).flatMap(({ [kind]: blame, condition, summary }) =>
    blame?.steps.length ? [{ ...blame, summary: condition ?? summary }] : [],
  );
}

function lastResortOf(run: FailedRun): Diagnosis | undefined {
  return fileTakenAway(run) ?? blamesOfStates(run, "origin")[0] ?? clusterDiffers(run) ?? tooSlow(run);
}

function sharesLine({ steps }: Diagnosis, others: readonly Diagnosis[]): boolean {
  const blamedLines = new Set(stepsOf(others).map(lineOf));
  return steps.some((step) => blamedLines.has(lineOf(step)));
}
