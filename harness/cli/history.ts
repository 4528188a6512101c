/** `history`: appends new runs to the history and shows each drill's trend. */
import { existsSync, globSync, readFileSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { badInput, messageOf, PROGRAM } from "../core/index.ts";
import { renderHistory, renderHistoryPage, renderMetrics, trendsOf } from "../history/index.ts";
import { RUN_RECORD, runRecord, type RunRecord } from "../judge/index.ts";
import { historyDir } from "../runner/catalogue.ts";
import { judgeStoredRun } from "../runner/stored-run.ts";
import { isRunId, LEDGER_FILE, namesIn, RESULT_FILE, writeAtomically } from "../runner/run-folder.ts";
import { printableLines, writeText, type Terminal } from "./terminal.ts";

/** A run without a result was killed if its ledger has been silent for this long. It may have run on another host. */
const SILENCE_MS = 15 * 60_000;

/** Reads the record of every run in the project's history. @throws DrillError `usage` if a record is damaged. */
function readHistory(cwd: string): RunRecord[] {
  const dir = historyDir(cwd);
  return globSync("*/*.json", { cwd: dir }).map((file) => {
    try {
      return RUN_RECORD.parse(JSON.parse(readFileSync(join(dir, file), "utf8")));
    } catch {
      throw badInput(`${join(dir, file)} is not the record of a run. Restore it or remove it.`);
    }
  });
}

/**
 * Appends new runs to the history, leaving existing records unchanged. Writes history.html and metrics.prom to `out`.
 * @returns 0, or 3 if a run could not be added.
 */
export async function history({ out }: { readonly out: string }, { cwd, stderr, stdout }: Terminal): Promise<number> {
  const records = readHistory(cwd);
  const recordedRunIds = new Set(records.map(({ runId }) => runId));
  let exitCode = 0;
  for (const runId of namesIn(resolve(cwd, out)).filter(isRunId)) {
    const has = (file: string): boolean => existsSync(resolve(cwd, out, runId, file));
    const isFinished = has(RESULT_FILE) || has(`${LEDGER_FILE}.gz`);
    if (recordedRunIds.has(runId) || !(isFinished || has(LEDGER_FILE))) continue;
    try {
      const { ledger, result } = await judgeStoredRun(resolve(cwd, out, runId));
      if (result.control !== "none" || result.interruption) continue;
      if (!isFinished && Date.now() - Date.parse(result.startedAt) - (ledger.entries.at(-1)?.atMs ?? 0) < SILENCE_MS) {
        stderr.write(`${runId} has no result yet. If it was killed, run: ${PROGRAM} report ${join(out, runId)}\n`);
        continue;
      }
      const record = runRecord(result, { header: ledger.header });
      if (record.runId !== runId || !runId.includes(record.drillId))
        throw new Error(`its ledger is that of ${record.runId}.`);
      writeAtomically(join(historyDir(cwd), record.drillId, `${runId}.json`), `${JSON.stringify(record, null, 2)}\n`);
      records.push(record);
    } catch (error) {
      stderr.write(printableLines(`drillbook: ${runId} was not added: ${messageOf(error)}\n`));
      // A run that has just started may have no header yet.
      if (isFinished || Date.now() - statSync(resolve(cwd, out, runId, LEDGER_FILE)).mtimeMs > SILENCE_MS) exitCode = 3;
    }
  }
  if (records.length === 0)
    throw badInput(`There are no runs in ${out} or ${historyDir(cwd)}. Start with: ${PROGRAM} run DRILL`);
  const [trends, now] = [trendsOf(records), new Date()];
  // history.html quotes findings, so only its owner may read it. metrics.prom must be readable by other users.
  writeAtomically(resolve(cwd, out, "history.html"), renderHistoryPage(trends, now), 0o600);
  writeAtomically(resolve(cwd, out, "metrics.prom"), await renderMetrics(trends));
  await writeText(stdout, printableLines(renderHistory(trends, now)));
  stderr.write(
    `Added ${records.length - recordedRunIds.size} of ${records.length} runs. Wrote history.html and metrics.prom to ${out}.\n`,
  );
  return exitCode;
}
