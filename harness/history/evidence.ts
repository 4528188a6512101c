/** Builds the manifest and the in-toto statement of a folder of runs for an audit. See docs/how-to/collect-evidence.md. */
import { z } from "zod";
import type { DrillResult } from "../judge/index.ts";
import type { LedgerHeader } from "../ledger/index.ts";

/** The fields of an audit folder's manifest.json that `drillbook verify` needs. They must stay backward compatible. */
export const MANIFEST_SCHEMA = z.looseObject({
  format: z.literal("drillbook-evidence/1"),
  period: z.object({ from: z.iso.date(), to: z.iso.date() }),
  runs: z.array(z.looseObject({ runId: z.string().regex(/^\w[\w.-]*$/), outcome: z.string(), judgedBy: z.string() })),
  /** Runs of the period that were skipped, crashed or deleted. */
  missing: z.array(z.object({ runId: z.string(), outcome: z.string() })),
  /** Maps each file's relative path to its SHA-256 digest. */
  files: z.record(z.string(), z.string()),
});
/** The content of `manifest.json`, which lists the runs and files that `drillbook evidence` collected for an audit. */
export type Manifest = z.infer<typeof MANIFEST_SCHEMA>;

/** Builds one run's entry in manifest.json, the index of the runs that are collected for an audit. */
export function auditRecord(
  result: DrillResult,
  { plan, runbook }: LedgerHeader,
  judgedBy: string,
): Manifest["runs"][number] {
  const { drillId, environment, fault, findings, measurements, objectives, outcome, runId, startedAt, system, title } =
    result;
  return {
    runId,
    outcome,
    judgedBy,
    startedAt,
    scenario: { drillId, title, system, fault: fault.effect, faultProof: fault.proof },
    procedure: runbook && { file: runbook.file, sha256: runbook.sha256, deviations: runbook.plan?.exceptions ?? [] },
    recoveryPoint: plan.recoveryPoint.description,
    objectivesMs: objectives,
    reconciliation: {
      acknowledgedWrites: measurements.writes.acknowledged,
      lostWrites: measurements.writes.lost?.low ?? null,
    },
    checksPassed: findings.filter((finding) => finding.outcome === "passed").map(({ checkId }) => checkId),
    exceptions: findings
      .filter((finding) => finding.outcome !== "passed")
      .map((finding) => `${finding.outcome} ${finding.checkId}: ${finding.summary}`),
    environment,
  };
}

/** Builds an unsigned in-toto attestation of the manifest (in-toto/attestation, spec/predicates/test-result.md). */
export function statementOf(
  { files, missing, runs }: Manifest,
  manifestSha256: string,
): { readonly predicate: { readonly result: string } } {
  const runIdsWithOutcome = (...outcomes: string[]): string[] =>
    runs.filter(({ outcome }) => outcomes.includes(outcome)).map(({ runId }) => runId);
  const missingRunIds = (hasFailed: boolean): string[] =>
    missing.filter(({ outcome }) => (outcome === "failed") === hasFailed).map(({ runId }) => runId);
  const failedTests = [...runIdsWithOutcome("failed"), ...missingRunIds(true)];
  const warnedTests = [...runIdsWithOutcome("broken", "interrupted", "inconclusive"), ...missingRunIds(false)];
  const runbookDigests = Object.entries(files).filter(([name]) => name.endsWith("/runbook.md"));
  const statement = {
    _type: "https://in-toto.io/Statement/v1",
    subject: [{ name: "manifest.json", digest: { sha256: manifestSha256 } }],
    predicateType: "https://in-toto.io/attestation/test-result/v0.1",
    predicate: {
      result: failedTests.length > 0 ? "FAILED" : warnedTests.length > 0 ? "WARNED" : "PASSED",
      configuration: runbookDigests.map(([name, sha256]) => ({ name, digest: { sha256 } })),
      passedTests: runIdsWithOutcome("passed"),
      warnedTests,
      failedTests,
    },
  };
  return statement;
}
