/** In the worker: judges a drill that is still running, for `--debug`. */
import { installFailureOf, type LedgerEntry } from "../../ledger/index.ts";
import { renderCause, runReport } from "../../analysis/report/index.ts";
import { judgeRun } from "../results/stored-run.ts";

interface Judgement {
  readonly hasFailed: boolean;
  readonly cause: string;
}

/** Judges the ledger on disk as if the run ended now. @param endsWait set if the wait for the recovery is over. */
export async function judgeSoFar(runDir: string, atMs: number, endsWait: boolean): Promise<Judgement> {
  const lastEntries: LedgerEntry[] = [
    { kind: "change-log", atMs, event: "ended", nodes: [] },
    { kind: "members-watched", atMs, gaps: [] },
  ];
  if (endsWait) lastEntries.unshift({ kind: "phase", atMs, phase: "read-back" });

  const { ledger, result } = await judgeRun(runDir, lastEntries);
  return { hasFailed: result.outcome === "failed", cause: renderCause(runReport(ledger, result)) };
}

/** Explains a failed install from its finished ledger. `node` is the machine on which the installer has stopped. */
export async function judgeFailedInstall(
  runDir: string,
): Promise<{ readonly cause: string; readonly node: string | undefined }> {
  const { ledger, result } = await judgeRun(runDir, []);
  const node = installFailureOf(ledger)?.step?.node;
  return { cause: renderCause(runReport(ledger, result)), node };
}
