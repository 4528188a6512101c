/** `npm run accuracy`: drills the runbooks of fixtures/suites/accuracy, stores their ledgers, and writes the page. */
import { cpSync, existsSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, matchesGlob } from "node:path";
import { runDrill } from "drillbook";
import { PROJECT, RUNBOOKS, type CampaignRunbook } from "../fixtures/suites/accuracy/runbooks.ts";
import { isMisleading, scoreRun, type Score } from "../fixtures/suites/accuracy/score.ts";
import { judgeRun } from "../fixtures/suites/verdicts/judged-run.ts";
import { recordingFile } from "../fixtures/suites/verdicts/recordings.ts";
import { storeLedger } from "../fixtures/suites/verdicts/store-ledger.ts";
import { accuracyPage, PAGE_FILE } from "./accuracy/page.ts";
import { parseScriptOptions } from "./script-options.ts";

const USAGE = `usage: npm run accuracy -- [--only PATTERN] [--missing | --stored]
  --only PATTERN  only these runbooks, such as 'script.restore*'; prints their verdicts, and writes no page
  --missing       drills only the runbooks that have no ledger
  --stored        drills nothing, and judges the stored ledgers
Exits with 1 for a missing ledger, or a wrong outcome, line or fix.`;

const ROOT = dirname(import.meta.dirname);
/** The low rate keeps the ledgers small. */
const RUN_OPTIONS = { seed: 1, rate: 30, out: join(ROOT, "reports/accuracy") };

const options = parseScriptOptions(USAGE, { only: "*" }, ["missing", "stored"]);
const selected = RUNBOOKS.filter(({ name }) => matchesGlob(name, options.only));
const isWholeCampaign = selected.length === RUNBOOKS.length;
if (selected.length === 0) {
  console.error(`No runbook matches ${options.only}. Use --stored without --only to list them.`);
  process.exit(2);
}

const interrupt = new AbortController();
process.once("SIGINT", () => interrupt.abort());

const scores = new Map<string, Score>();
for (const runbook of selected) {
  const ledgerFile = recordingFile(runbook.name);
  const keepsLedger = options.stored || (options.missing && existsSync(ledgerFile));
  if (!keepsLedger) await record(runbook);
  if (interrupt.signal.aborted) process.exit(130);

  if (!existsSync(ledgerFile)) {
    console.log(`${runbook.name}: not recorded`);
    continue;
  }

  const run = await judgeRun(ledgerFile);
  const score = scoreRun(run, runbook);
  scores.set(runbook.name, score);

  console.log(`${runbook.name}: ${describeScore(runbook, score)}`);
  if (!isWholeCampaign) console.log(run.verdict);
}

if (isWholeCampaign) writeFileSync(PAGE_FILE, accuracyPage(scores));
if (scores.size < selected.length || scores.values().some(isMisleading)) process.exitCode = 1;

/** Runs the drill in a copy of the project. A drill that is skipped or interrupted keeps its old ledger. */
async function record(runbook: CampaignRunbook): Promise<void> {
  const { defect, drill } = runbook;
  using project = mkdtempDisposableSync(join(tmpdir(), "drillbook-accuracy-"));
  cpSync(PROJECT, project.path, { recursive: true });
  if (defect !== undefined) writeFileSync(join(project.path, defect.editedFile), defect.editedText);

  process.chdir(project.path);
  const { outcome, runs, verdict } = await runDrill(drill, { ...RUN_OPTIONS, signal: interrupt.signal });
  process.chdir(ROOT);

  const [run] = runs;
  if (run === undefined || outcome === "skipped" || outcome === "interrupted") {
    console.log(verdict);
    return;
  }

  storeLedger(join(run.reportDir, "ledger.ndjson.gz"), recordingFile(runbook.name));
}

function describeScore({ defect }: CampaignRunbook, score: Score): string {
  if (score.explanation === undefined) return score.outcome;

  const { cause, fix, line, state = "not scored" } = score.explanation;
  return `${score.outcome}, state ${state}, cause ${cause}, line ${defect?.line} ${line}, fix ${fix}`;
}
