/** `compare`: checks one drill, or all drills that a change may affect, and builds the comment. */
import { join, relative, resolve } from "node:path";
import { badInput, DrillError, PROGRAM, redactTexts, type Outcome } from "../core/index.ts";
import {
  asInterrupted,
  OUTCOME_BY_VERDICT,
  renderComment,
  renderProjectComment,
  sectionOfComparison,
  unfinishedDrill,
  withDifferences,
  type CheckedDrill,
  type ComparedDrills,
  type DrillAccount,
  type ReportLink,
} from "../analysis/compare/index.ts";
import { runComparison, runDrills } from "../runner/in-container/run-drills.ts";
import type { TaskCaller } from "../runner/in-container/run-task.ts";
import { read } from "./read/read.ts";
import { outcomeReasons, suiteWarnings } from "../analysis/report/index.ts";
import { findCauses } from "../runner/affected/causes.ts";
import { changedLinesOf } from "../runner/affected/changed-lines.ts";
import { findCase, inputsOf, loadCases } from "../runner/affected/inputs.ts";
import { selectAffectedDrills } from "../runner/affected/select.ts";
import {
  compareDrills,
  findOtherChangedFiles,
  findRemovedDrills,
  loadVersion,
  readBaseDrills,
} from "../runner/series/changed-drills.ts";
import { changedFiles } from "../runner/git/changes.ts";
import { repositoryRootOf } from "../runner/git/repository.ts";
import { projectDrillsDir } from "../runner/load/catalogue.ts";
import type { DrillSummary } from "../runner/load/read-scenarios.ts";
import type { RunError } from "../runner/reporter.ts";
import { makeRunFolder, newRunId } from "../runner/results/run-folder.ts";
import { runbookToPass, type CompareOptions, type CompareRequest } from "../runner/series/compare.ts";
import { selectOneDrill } from "../runner/series/series.ts";
import { annotateFailures, isOnGitHub, type Terminal } from "../runner/terminal/index.ts";

interface Context {
  readonly caller: TaskCaller;
  readonly terminal: Terminal;
}

interface CompareResult extends ComparedDrills {
  readonly comment: string;
}

/** Compares the named drill, or the one that uses `options.runbook`, whether or not it has changed. */
export async function compareOneDrill(
  name: string | undefined,
  options: CompareOptions,
  context: Context,
): Promise<CompareResult> {
  const { cwd } = context.terminal;
  const drill = await selectOneDrill(name, options, cwd);
  if (drill.loadError !== undefined) throw badInput(drill.loadError);

  const root = repositoryRootOf(cwd);
  const runbook = runbookToPass(drill, options);
  const cases = await loadCases({ entry: drill, cwd, runbook: runbook && resolve(cwd, runbook), roots: [root] });
  const current = findCase(cases, drill.id);
  const inputs = inputsOf(current);
  const causes = findCauses(drill.file, inputs, { root, changed: changedFiles(options, root), untracked: [] });

  const request = { drill, inputs, options };
  const base = await loadVersion(options.base, request, cwd);
  const head = options.head === undefined ? current : await loadVersion(options.head, request, cwd);

  const differences = compareDrills(base, head, findOtherChangedFiles(causes, [current], root));
  const { outcome, section } = withDifferences(await compareVersions(request, context), differences, options);
  const changes = changedLinesOf(causes, options, root);
  const comment = renderComment(redactTexts(section), changes, options.acceptWeakened);
  return { comment, outcomes: [outcome], removedDrills: [] };
}

/** Checks each of the project's drills that the difference between the base and the working tree may affect. */
export async function compareAffectedDrills(options: CompareOptions, context: Context): Promise<CompareResult> {
  const { cwd, stderr } = context.terminal;
  if (options.head !== undefined) {
    throw badInput(
      `Drills are selected from the working tree. Check out ${options.head} and omit --head, or name a drill.`,
    );
  }

  const decisions = await selectAffectedDrills(options.base, cwd);
  const baseDrills = await readBaseDrills(options.base, decisions, cwd);
  const removedDrills = findRemovedDrills(baseDrills, decisions);
  if (decisions.length === 0 && removedDrills.length === 0) {
    throw badInput(
      `There are no drills in ${projectDrillsDir(cwd)}. Name a drill, or create one with: ${PROGRAM} init`,
    );
  }

  for (const { causes, drill, reason } of decisions) {
    stderr.write(`${causes.length > 0 ? "Running" : "Not running"} ${drill.id}. ${reason}\n`);
  }

  const root = repositoryRootOf(cwd);
  const headDrills = decisions.map(({ loaded }) => loaded);
  const accounts: DrillAccount[] = [];
  const outcomes: Outcome[] = [];
  for (const { causes, drill, inputs, loaded, reason } of decisions) {
    if (causes.length === 0) {
      accounts.push({ drillId: drill.id, reason });
      continue;
    }

    const checked = await checkOrExplain({ drill, inputs, options }, context);
    const otherFiles = findOtherChangedFiles(causes, headDrills, root);
    const differences = compareDrills(findCase(baseDrills, drill.id), loaded, otherFiles);
    const { outcome, section } = withDifferences(checked, differences, options);
    accounts.push({ drillId: drill.id, reason, section });
    outcomes.push(outcome);
  }

  const allCauses = decisions.flatMap(({ causes }) => causes);
  const changes = changedLinesOf(allCauses, options, root);
  return {
    comment: renderProjectComment(redactTexts(accounts), removedDrills, changes, options.acceptWeakened),
    outcomes,
    removedDrills,
  };
}

/** Turns an error into a section of the comment, so that the other drills still run. */
async function checkOrExplain(request: CompareRequest, context: Context): Promise<CheckedDrill> {
  const { caller } = context;
  if (caller.interrupts.graceful.aborted) return unfinishedDrill(request.drill.id, "interrupted");

  const runErrors: string[] = [];
  const errorCollector = { onRunError: ({ message }: RunError) => void runErrors.push(message) };
  const reporters = [...caller.reporters, errorCollector];

  try {
    return await checkDrill(request, { ...context, caller: { ...caller, reporters } });
  } catch (error) {
    if (!(error instanceof DrillError)) throw error;
    return unfinishedDrill(request.drill.id, error.code, [...runErrors, error.message]);
  }
}

async function checkDrill(request: CompareRequest, context: Context): Promise<CheckedDrill> {
  const { drill } = request;
  if (drill.loadError !== undefined) throw badInput(drill.loadError);
  await requireReadableRunbook(drill, context.terminal);

  if (drill.expected === "failed") {
    return runHeadOnly(
      request,
      "The drill is expected to fail, so Drillbook only checks that it fails in the expected way.",
      context,
    );
  }

  try {
    return await compareVersions(request, context);
  } catch (error) {
    if (!(error instanceof DrillError) || error.code !== "usage") throw error;
    return runHeadOnly(request, error.message, context);
  }
}

/** Prints what `read` finds. On GitHub, that annotates the runbook's lines. */
async function requireReadableRunbook(drill: DrillSummary, terminal: Terminal): Promise<void> {
  if (drill.runbook === undefined) return;

  const file = relative(terminal.cwd, drill.runbook);
  const format = isOnGitHub(terminal) ? "github" : "text";
  const command = { file, drill: drill.id, format, write: false } as const;
  const exitCode = await read(command, { ...terminal, stdout: terminal.stderr }, drill);
  if (exitCode === 0) return;

  throw badInput(`${file} has unresolved problems. To see them: ${PROGRAM} read ${file} --drill ${drill.id}`);
}

async function compareVersions(request: CompareRequest, { caller, terminal }: Context): Promise<CheckedDrill> {
  const { base, head = "working tree" } = request.options;
  const { headResults, isInterrupted, runbook, runs, ...comparison } = await runComparison(request, caller);
  annotateFailures(headResults, terminal);

  const reports = runs.map(({ name, reportDir }) => linkToReport(name, reportDir, terminal));
  const hasFailed = headResults.some(({ outcome }) => outcome === "failed");
  const section = { ...sectionOfComparison(comparison, { runbook, base, head }, reports), hasFailed };
  const checked = { outcome: OUTCOME_BY_VERDICT[comparison.verdict], section };
  return isInterrupted ? asInterrupted(checked) : checked;
}

/** Runs a drill that cannot be compared, such as a new one, as the nightly job would. */
async function runHeadOnly(
  { drill, options }: CompareRequest,
  whyNotCompared: string,
  { caller, terminal }: Context,
): Promise<CheckedDrill> {
  // A subdirectory keeps these runs out of `history`.
  const out = makeRunFolder(resolve(terminal.cwd, options.out), `compare-${newRunId(drill.id)}`).runDir;
  const { suite, summary } = await runDrills([drill], { ...options, out, retries: 1 }, caller);
  if (summary.outcome === "refused") throw badInput(whyNotCompared);
  annotateFailures(
    summary.runs.map(({ result }) => result),
    terminal,
  );

  const paragraphs = [
    ...suite.drills.flatMap(outcomeReasons),
    ...suiteWarnings(suite),
    `The head was not compared with the base. ${whyNotCompared}`,
  ];
  const reports = summary.runs.map(({ outcome, reportDir }) => linkToReport(outcome, reportDir, terminal));
  const hasFailed = summary.outcome === "failed";
  const section = { subject: drill.id, answer: summary.outcome, hasFailed, paragraphs, reports };

  const checked = { outcome: suite.outcome, section };
  return suite.interrupted ? asInterrupted(checked) : checked;
}

function linkToReport(name: string, reportDir: string, terminal: Terminal): ReportLink {
  const path = relative(terminal.cwd, join(reportDir, "report.html"));
  const { CI_JOB_URL, GITLAB_CI } = terminal.environment;
  if (GITLAB_CI === "true") return { name, path, url: `${CI_JOB_URL}/artifacts/file/${encodeURI(path)}` };
  if (!isOnGitHub(terminal)) return { name, path, url: encodeURI(path) };

  // A file inside an artifact has no URL of its own.
  const { GITHUB_REPOSITORY, GITHUB_RUN_ID, GITHUB_SERVER_URL } = terminal.environment;
  return { name, path, url: `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}/actions/runs/${GITHUB_RUN_ID}#artifacts` };
}
