/** After the worker ends: cleans up if it crashed, audits leftovers, and judges the ledger on disk. */
import { statSync } from "node:fs";
import { join } from "node:path";
import { digestOf, DrillError, messageOf, secretFinder } from "../core/index.ts";
import {
  appendToLedger,
  compressLedger,
  withoutSecrets,
  type LedgerEntry,
  type ResidueEntry,
  type TroubleEntry,
} from "../ledger/index.ts";
import { auditResidue, cleanLogs, cleanRun, howToEnter, markKept, unregisterRun } from "../substrate/index.ts";
import { judgeRun, writeAllReports, writeResult, type Judged } from "./conclude.ts";
import { connectionLines, type FromWorker } from "./messages.ts";
import type { Progress } from "./progress.ts";
import { EVIDENCE_FOLDER, LEDGER_FILE, WORKER_LOG_FILE, writeAtomically } from "./run-folder.ts";
import type { WorkerEnd } from "./worker-process.ts";

/** A run that is ready to be judged. */
export interface EndedRun {
  readonly runId: string;
  readonly runDir: string;
  readonly over: { readonly kind: "ended"; readonly end: WorkerEnd } | Extract<FromWorker, { readonly kind: "kept" }>;
  /** Null if the worker died before reporting it. */
  readonly ledgerSha256: string | null;
  /** The error that the worker reported. */
  readonly failure: DrillError | null;
  /** Why the supervisor killed the worker, if it did. */
  readonly killed: string | null;
  readonly nowMs: () => number;
  readonly progress: Progress;
}

/** A judged run, with any errors from wrapping it up. */
export interface FinishedRun extends Judged {
  readonly runDir: string;
  /** Instructions for connecting to a kept cluster, else null. */
  readonly reach: readonly string[] | null;
  /** Failures outside the ledger, such as a full disk. Any of them makes the run broken. */
  readonly problems: readonly string[];
}

/**
 * Audits leftovers, judges the run and writes the reports.
 * @throws DrillError when there is no ledger to judge, or it cannot be read.
 */
export async function concludeRun(run: EndedRun): Promise<FinishedRun> {
  const problems: string[] = run.failure === null ? [] : [run.failure.message];
  const attempt = async (act: () => unknown): Promise<void> => {
    try {
      await act();
    } catch (error) {
      problems.push(messageOf(error));
    }
  };
  const secrets = secretFinder(process.env);
  const trouble = troubleOf(run);
  if (trouble !== null) {
    let removed: readonly string[] = [];
    await attempt(async () => (removed = await cleanRun(run.runId)));
    run.progress.note(
      `${trouble.message}. What it left has been removed${removed.length === 0 ? " (nothing)" : `: ${removed.join(", ")}`}.`,
    );
  }
  // After a clean exit the worker has already done this.
  if (trouble !== null) await attempt(() => cleanLogs(join(run.runDir, EVIDENCE_FOLDER, "nodes"), secrets));
  const residue = await residueOf(run);
  const ledgerFile = join(run.runDir, LEDGER_FILE);
  if (run.over.kind === "ended" && run.over.end.output !== "") {
    const { output } = run.over.end;
    await attempt(() => writeAtomically(join(run.runDir, WORKER_LOG_FILE), secrets.redact(output).text));
  }
  // A run with leftovers stays registered so that `clean` finds it.
  if (isClean(residue) && run.over.kind === "ended") await attempt(() => unregisterRun(run.runId));
  if (statSync(ledgerFile, { throwIfNoEntry: false }) === undefined) {
    throw (
      run.failure ??
      new DrillError("harness", "judge", `The run left no ledger in ${run.runDir}, so there is nothing to judge.`)
    );
  }
  const flaw = trouble ?? (await changeOf(ledgerFile, run));
  const unwritten: LedgerEntry[] = flaw === null ? [residue] : [withoutSecrets(flaw, secrets), residue];
  await attempt(() => {
    for (let next = unwritten[0]; next !== undefined; next = unwritten[0]) {
      appendToLedger(ledgerFile, next);
      unwritten.shift();
    }
  });
  const reach = await connectionHelp(run);
  const judged = await judgeRun(run.runDir, unwritten);
  if (unwritten.length > 0) {
    problems.push(
      "result.json and the reports were not written: the ledger, which they must match, lacks its last entries",
    );
  } else {
    await attempt(() => writeResult(run.runDir, judged));
    await attempt(() => writeAllReports(run.runDir, judged));
    await compressLedger(ledgerFile);
  }
  return { ...judged, runDir: run.runDir, reach, problems };
}

/** Registers the cluster as kept and returns instructions for connecting. */
async function connectionHelp({ over, runId }: EndedRun): Promise<readonly string[] | null> {
  if (over.kind === "ended") return null;
  await markKept(runId);
  return connectionLines(over.reach, await howToEnter(runId), runId);
}

/** Null if the worker exited cleanly. */
function troubleOf(run: EndedRun): TroubleEntry | null {
  if (run.killed !== null) return troubleEntry(run, "interrupted", run.killed);
  if (run.failure !== null) return troubleEntry(run, "broken", run.failure.message);
  if (run.over.kind === "kept" || (run.over.end.exitCode === 0 && run.over.end.signal === null)) return null;
  const { exitCode, signal } = run.over.end;
  const how = signal ?? `exit ${exitCode}`;
  // In namespaces a wrapper shell reports a signal as 128 + its number.
  const killedExternally = signal === "SIGKILL" || signal === "SIGTERM" || exitCode === 137 || exitCode === 143;
  const message = `The drill's worker process ended unexpectedly (${how})`;
  return troubleEntry(run, killedExternally ? "interrupted" : "broken", message);
}

/** Null unless the ledger differs from what the worker wrote. */
async function changeOf(ledgerFile: string, run: EndedRun): Promise<TroubleEntry | null> {
  if ((await digestOf(ledgerFile)) === run.ledgerSha256) return null;
  const message = `${LEDGER_FILE} was changed during the run by something else than the drill, such as a step of the runbook: it proves nothing`;
  return troubleEntry(run, "broken", message);
}

function troubleEntry(run: EndedRun, outcome: TroubleEntry["outcome"], message: string): TroubleEntry {
  return { kind: "trouble", atMs: run.nowMs(), outcome, phase: "run", message };
}

async function residueOf(run: EndedRun): Promise<ResidueEntry> {
  const found =
    run.over.kind === "kept" ? { audited: false, processes: [], folders: [] } : await auditResidue(run.runId);
  return { kind: "residue", atMs: run.nowMs(), ...found };
}

function isClean(residue: ResidueEntry): boolean {
  return residue.processes.length + residue.folders.length === 0;
}
