/** `--retries` and `--resume`: repeats a run that says nothing about the runbook. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import type { RunRecord } from "../../analysis/judge/index.ts";
import { newRunId } from "../results/run-folder.ts";
import { runOnce, type RunAttempt, type RunSpec, type SuitePlace } from "../supervisor/run-once.ts";
import type { Session } from "../session.ts";

interface LastAttempt extends RunAttempt {
  /** The records of all attempts, oldest first. */
  readonly records: readonly RunRecord[];
}

interface Attempt extends RunAttempt {
  /** Set if an earlier process was stopped during this attempt. */
  readonly wasCutOff?: boolean;
}

/** Like `runOnce`. Every attempt has the same seed, and so the same fault. */
export async function runWithRetries(session: Session, spec: RunSpec, place: SuitePlace = {}): Promise<LastAttempt> {
  const earlier = await restoreAttempts(session, spec, place);
  let attempt = earlier.pop() ?? (await runAttempt(session, spec, place));

  while ((await needsRetry(session, attempt, earlier)) && !session.isInterrupted) {
    earlier.push(attempt);
    session.events.info(`\n${spec.drill.id} has no verdict. Starting attempt ${earlier.length + 1}.`);

    const earlierAttempts = earlier.flatMap(({ record }) => record.runId ?? []);
    attempt = await runAttempt(session, { ...spec, earlierAttempts }, place);
  }

  return { ...attempt, records: [...earlier, attempt].map(({ record }) => record) };
}

async function needsRetry(session: Session, attempt: Attempt, earlier: readonly Attempt[]): Promise<boolean> {
  const { repeat, retries = 0 } = session.options;
  const { record, run } = attempt;
  // The statistics of `--repeat` would be too good if slow runs got a second chance.
  if (run === undefined || repeat !== undefined) return false;

  const { mayRestart, mayRetry } = await import("../../analysis/judge/index.ts");
  if (attempt.wasCutOff) return mayRestart(record, run.result);

  const usedRetries = earlier.filter(({ wasCutOff }) => !wasCutOff).length;
  return usedRetries < retries && mayRetry(record, run.result, run.ledger);
}

async function runAttempt(session: Session, spec: RunSpec, place: SuitePlace): Promise<Attempt> {
  const { journal } = session;
  if (journal === undefined) return runOnce(session, spec, place);

  const entry = { key: journalKey(spec, place), runId: newRunId(spec.drill.id) };
  journal.write({ ...entry, isComplete: false, problems: [] });

  const attempt = await runOnce(session, { ...spec, runId: entry.runId }, place);
  journal.write({ ...entry, isComplete: !session.isInterrupted, problems: attempt.record.problems });
  return attempt;
}

/** Judges the attempts that earlier processes of this shard have made. */
async function restoreAttempts(session: Session, spec: RunSpec, place: SuitePlace): Promise<Attempt[]> {
  const { events, journal, options } = session;
  if (journal === undefined) return [];

  const { recordOf } = await import("../results/record.ts");
  const { hasLedger, judgeStoredRun, writeRunFiles } = await import("../results/stored-run.ts");
  const attempts: Attempt[] = [];

  for (const { isComplete, problems, runId } of journal.attemptsAt(journalKey(spec, place))) {
    const runDir = join(options.out, runId);
    if (!hasLedger(runDir)) {
      // It was skipped, or stopped before it recorded anything.
      rmSync(runDir, { recursive: true, force: true });
      continue;
    }

    const judgedRun = await judgeStoredRun(runDir);
    if (!isComplete) await writeRunFiles(runDir, judgedRun);

    const record = recordOf(judgedRun, { ...place, problems });
    events.info(`Found the earlier run ${runId}: ${record.outcome}.`);
    attempts.push({ record, run: { ...judgedRun, runDir, problems, connectionHelp: [] }, wasCutOff: !isComplete });
  }

  return attempts;
}

/** Whether an earlier process of this shard has begun the run. */
export function hasEarlierAttempt({ journal }: Session, spec: RunSpec): boolean {
  return journal !== undefined && journal.attemptsAt(journalKey(spec, {})).length > 0;
}

function journalKey({ control, drill, member, runbookKind, seed }: RunSpec, { version }: SuitePlace): string {
  return [drill.id, version, seed, member, control, runbookKind].join("/");
}
