/** What the supervisor does once a worker has ended. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { DrillError, fileHash, listOf, messageOf, PROGRAM, redact } from "../../core/index.ts";
import {
  appendToLedger,
  compressLedger,
  redactLedger,
  type LedgerEntry,
  type RunErrorEntry,
  type RunFilter,
} from "../../ledger/index.ts";
import { cleanRun, findResidue, markKept, unregisterRun } from "../../sandbox/machine/index.ts";
import type { Events } from "../events.ts";
import type { WorkerRequest } from "../request.ts";
import { publishEvidence } from "../results/publish-evidence.ts";
import { LEDGER_FILE, WORKER_LOG_FILE, writeAtomically } from "../results/run-folder.ts";
import type { JudgedRun } from "../results/stored-run.ts";
import type { WorkerProcess } from "./worker-process.ts";

/** A judged run, plus any errors that occurred during cleanup or reporting. */
export interface FinishedRun extends JudgedRun {
  readonly runDir: string;
  /** Instructions for connecting to a cluster left running by `--keep`. */
  readonly connectionHelp: readonly string[];
  /** Errors that are not recorded in the run's ledger, such as a full disk. Any of them makes the run broken. */
  readonly problems: readonly string[];
}

interface EndedRun extends Pick<WorkerRequest, "runDir" | "runId"> {
  readonly worker: WorkerProcess;
  readonly filter: RunFilter;
  readonly events: Events;
}

type Crash = Pick<RunErrorEntry, "outcome" | "message">;

/**
 * Cleans up if the worker crashed, looks for leftovers, judges the run and writes the reports.
 * @throws DrillError if the ledger is missing or unreadable.
 */
export async function finishRun(run: EndedRun): Promise<FinishedRun> {
  const { filter, runDir, worker } = run;
  const { failed } = worker.received;
  const problems = failed === undefined ? [] : [failed.message];

  const crash = describeCrash(worker);
  // The cleanup removes the unredacted logs.
  await saveEvidence(run, problems);
  if (crash !== null) await cleanUpAfterCrash(run, crash, problems);
  const residue = await auditResidue(run, problems);

  const ledgerFile = join(runDir, LEDGER_FILE);
  if (!existsSync(ledgerFile)) {
    const message = failed?.message ?? `The run left no ledger in ${runDir}, so there is nothing to judge.`;
    throw new DrillError(failed?.code ?? "harness", "judge", message);
  }

  const lastEntries = [residue];
  const runError = crash ?? (await describeTampering(ledgerFile, worker));
  if (runError !== null) {
    // The worker has filtered its own error. The other messages quote no program.
    const message = filter.text(runError.message, "authored");
    lastEntries.unshift({ kind: "run-error", atMs: residue.atMs, phase: "run", outcome: runError.outcome, message });
  }
  const unwrittenEntries = appendEntries(ledgerFile, lastEntries, problems);
  await tryOrRecord(problems, () => filterLedger(run, ledgerFile));
  const connectionHelp = [...(await handOverKeptCluster(run))];

  const { judgeRun, writeRunFiles } = await import("../results/stored-run.ts");
  const judgedRun = await judgeRun(runDir, unwrittenEntries);
  if (unwrittenEntries.length > 0) {
    problems.push("result.json and the reports were not written: the ledger lacks its last entries");
  } else {
    // The report links to the ledger, so the ledger needs its final name first.
    await compressLedger(ledgerFile);
    await tryOrRecord(problems, () => writeRunFiles(runDir, judgedRun));
  }

  if (connectionHelp.length > 0) {
    const { describeHowToRecover } = await import("../../analysis/report/index.ts");
    connectionHelp.push(...describeHowToRecover(judgedRun.result));
  }

  return { ...judgedRun, runDir, connectionHelp, problems: problems.map(redact) };
}

async function tryOrRecord<T>(problems: string[], action: () => T): Promise<Awaited<T> | undefined> {
  try {
    return await action();
  } catch (error) {
    problems.push(messageOf(error));
    return undefined;
  }
}

async function cleanUpAfterCrash({ events, filter, runId }: EndedRun, crash: Crash, problems: string[]): Promise<void> {
  const removed = (await tryOrRecord(problems, () => cleanRun(runId))) ?? [];
  events.info(`${crash.message}. Leftovers removed: ${filter.text(removed.join(", ")) || "none"}.`);
}

async function saveEvidence(run: EndedRun, problems: string[]): Promise<void> {
  const { filter, runDir, worker } = run;
  await tryOrRecord(problems, () => publishEvidence(run, filter));

  // The user's checks run in the worker, and may print what they have read.
  const tail = worker.received.began?.hidesOutput ? worker.stderr : worker.output;
  const output = filter.text(tail.text());
  if (output !== "") await tryOrRecord(problems, () => writeAtomically(join(runDir, WORKER_LOG_FILE), output));
}

/** A step may have printed a value before a later step saved it. */
async function filterLedger({ events, worker }: EndedRun, ledgerFile: string): Promise<void> {
  const { exposingKinds, text } = await redactLedger(ledgerFile, worker.secrets.values);
  if (text !== undefined) writeAtomically(ledgerFile, text);
  if (exposingKinds.length === 0) return;

  events.warn(
    `A secret or a saved value is not redacted in the ledger's ${listOf(exposingKinds)} entries, because the checks compare it. Review the ledger and the reports before you publish them.`,
  );
}

async function auditResidue({ filter, runId, worker }: EndedRun, problems: string[]): Promise<LedgerEntry> {
  const { kept } = worker.received;
  const residue = kept ? { audited: false, processes: [], folders: [] } : await findResidue(runId);

  // A run that left processes or folders behind stays registered, so that `drillbook clean` finds it.
  const isGone = !kept && residue.processes.length === 0 && residue.folders.length === 0;
  if (isGone) await tryOrRecord(problems, () => unregisterRun(runId));

  return filter.entry({ kind: "residue", atMs: worker.nowMs(), ...residue });
}

/** Returns the entries that could not be written. */
function appendEntries(
  ledgerFile: string,
  entries: readonly LedgerEntry[],
  problems: string[],
): readonly LedgerEntry[] {
  for (const [index, entry] of entries.entries()) {
    try {
      appendToLedger(ledgerFile, entry);
    } catch (error) {
      problems.push(messageOf(error));
      return entries.slice(index);
    }
  }

  return [];
}

async function handOverKeptCluster({ runId, worker }: EndedRun): Promise<readonly string[]> {
  const { kept } = worker.received;
  if (kept === undefined) return [];

  await markKept(runId);
  return [
    `The cluster is still up, with ${listOf(kept.machines)}.`,
    `  To open a shell: ${PROGRAM} shell [MACHINE]`,
    `  To take it down: ${PROGRAM} clean ${runId}`,
  ];
}

async function describeTampering(ledgerFile: string, { received }: WorkerProcess): Promise<Crash | null> {
  if ((await fileHash(ledgerFile)) === received.closed?.ledgerSha256) return null;

  const message = `${LEDGER_FILE} was changed during the run by something other than the drill, such as a step of the runbook, so the run cannot be evaluated`;
  return { outcome: "broken", message };
}

/** Describes why the worker ended abnormally, or returns null if it finished normally. */
function describeCrash({ exitStatus, killReason, received }: WorkerProcess): Crash | null {
  if (killReason !== null) return { outcome: "interrupted", message: killReason };
  if (received.failed) return { outcome: "broken", message: received.failed.message };
  if (received.kept || exitStatus === "exit 0") return null;
  // In namespaces, the drill's process runs under a shell, which reports a fatal signal as exit code 128 + its number.
  const outcome = ["SIGKILL", "SIGTERM", "exit 137", "exit 143"].includes(exitStatus) ? "interrupted" : "broken";
  return { outcome, message: `The drill's worker process ended unexpectedly (${exitStatus})` };
}
