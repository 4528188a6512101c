/** Decides whether the probes have seen the fault. */
import type { Evidence } from "./evidence.ts";
import type { FaultProof } from "./result/result.ts";

export interface FaultConfirmation {
  readonly proof: FaultProof;
  /** One message for each symptom of the fault that the probes did not confirm. */
  readonly unproven: readonly string[];
  /** Set for a `mismatch` in which a probe saw a symptom before the injection. */
  readonly hasEarlySymptom?: boolean;
}

export function faultProof(evidence: Evidence): FaultProof {
  return confirmFault(evidence).proof;
}

/**
 * Decides whether the probes confirm the fault, using the last observation of each symptom. An observation counts only
 * if it ended before the runbook started and before the fault was lifted, since both change the symptoms.
 */
export function confirmFault({ all, spec, timeline }: Evidence): FaultConfirmation {
  const symptoms = spec.checks.flatMap((check) => (check.id === "fault-confirmed" ? check.symptoms : []));
  const { injectedAtMs, runbookStartedAtMs } = timeline;
  if (injectedAtMs === null) return { proof: "inconclusive", unproven: ["nothing was injected"] };
  if (symptoms.length === 0) return { proof: "inconclusive", unproven: ["the fault has no symptom"] };

  const stepStartsMs = all("step").flatMap(({ part, startMs }) => (part === "recovery" ? (startMs ?? []) : []));
  const observationEndMs = Math.min(
    ...(stepStartsMs.length > 0 ? stepStartsMs : [runbookStartedAtMs ?? Infinity]),
    all("process").find((entry) => entry.actor === "control")?.atMs ?? Infinity,
    all("fault").find((entry) => entry.event === "lifting")?.atMs ?? Infinity,
  );

  let hasEarlySymptom = false;
  const contradictions: string[] = [];
  const missingObservations: string[] = [];
  for (const symptom of symptoms) {
    const observations = all("witness").filter((entry) => entry.symptom === symptom && entry.seen !== null);
    const preFaultObservation = observations.findLast(
      (observation) => observation.when === "before" && observation.atMs <= injectedAtMs,
    );
    const observationAfterFault = observations.findLast(
      (observation) =>
        observation.when === "after" && observation.sentAtMs >= injectedAtMs && observation.atMs <= observationEndMs,
    );

    if (preFaultObservation?.seen === true) {
      hasEarlySymptom = true;
      contradictions.push(`${symptom}: seen before the injection`);
    }
    if (observationAfterFault?.seen === false) contradictions.push(`${symptom}: not there after the injection`);
    if (preFaultObservation === undefined) missingObservations.push(`${symptom}: not observed before the injection`);
    if (observationAfterFault === undefined) {
      missingObservations.push(`${symptom}: not observed between the injection and the runbook or the fault's end`);
    }
  }

  if (contradictions.length > 0) {
    return { proof: "mismatch", unproven: [...contradictions, ...missingObservations], hasEarlySymptom };
  }

  return missingObservations.length > 0
    ? { proof: "inconclusive", unproven: missingObservations }
    : { proof: "confirmed", unproven: [] };
}
