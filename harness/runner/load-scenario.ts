/** Loads and validates drill definitions and runbooks. This module is slow to load, so the CLI imports it late. */
import { statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { definePlatform, unsupportedOn } from "../cluster/index.ts";
import { badInput, didYouMean, messageOf, parseDurationMs, PROGRAM, unknownName } from "../core/index.ts";
import {
  bindCode,
  bindRunbook,
  loadDrillCode,
  controlPlan,
  drillName,
  drillWithRunbook,
  drillPlan,
  runbookKindOf,
  runEnvOf,
  controlSkipReason,
  type Drill,
  type ExpectedFailure,
} from "../drill/index.ts";
import { allowsEarlyStop, type ControlKind, type RunbookKind } from "../ledger/index.ts";
import { defaultPlanPath, formatQuestion, formOf, readSource, type Runbook } from "../runbook/index.ts";
import { scenarioOf, NAME, MultipleCasesError, shortenPath, type CatalogueEntry } from "./catalogue.ts";
import type { LoadScriptFile } from "./messages.ts";
import type { WorkerRequest } from "./request.ts";
import { importUserModule, PUBLIC_API_URL } from "./user-module.ts";
import { withinLimits } from "./within-limits.ts";

/**
 * Imports a scenario (the drill.ts in a drill's folder) and returns its drills in declaration order.
 * @throws DrillError `usage`, naming the file, if the import fails or the scenario is invalid.
 */
export async function loadScenario({ id, file }: CatalogueEntry): Promise<readonly Drill[]> {
  let module: { readonly default?: unknown };
  try {
    module = await importUserModule(file);
  } catch (error) {
    // The line appears only in the stack trace.
    const line = new RegExp(`${RegExp.escape(basename(file))}:(\\d+)`).exec((error as Error | null)?.stack ?? "")?.[1];
    const place = shortenPath(file, process.cwd()) + (line === undefined ? "" : `:${line}`);
    const missingExport = /'drillbook' does not provide an export named '(.+)'/.exec(messageOf(error))?.[1];
    if (missingExport === undefined) throw badInput(`${place}: ${messageOf(error)}`);
    const names = Object.keys((await import(PUBLIC_API_URL)) as object);
    throw badInput(`${place}: ${unknownName("import", missingExport, names)}`);
  }
  const drills = [module.default].flat().map((drill) => ({ id: scenarioOf(id), ...(drill as object) }) as Drill);
  const [problem] = scenarioProblems(drills, scenarioOf(id));
  if (problem === undefined) return drills;
  throw badInput(`${shortenPath(file, process.cwd())} ${problem} (see docs/how-to/write-a-drill.md).`);
}

/**
 * Loads a single drill.
 * @throws MultipleCasesError if `entry` names a folder with several drills (cases) and not one of them.
 * @throws DrillError `usage` for an unknown case, and any error of `loadScenario`.
 */
export async function loadDrill(entry: CatalogueEntry): Promise<Drill> {
  const drills = await loadScenario(entry);
  const exactMatch = drills.find((drill) => drillName(drill) === entry.id);
  if (exactMatch !== undefined) return exactMatch;
  const names = drills.map(drillName);
  if (entry.id === scenarioOf(entry.id)) throw new MultipleCasesError(names);
  throw badInput(
    `There is no drill ${JSON.stringify(entry.id)}.${didYouMean(entry.id, names)}\nIts scenario has: ${names.join(", ")}.`,
  );
}

/** Returns why this control does not apply to the drill, or null. `hasCustomRunbook` is true with `--runbook`. */
export async function findControlSkipReason(
  entry: CatalogueEntry,
  control: ControlKind,
  hasCustomRunbook: boolean,
): Promise<string | null> {
  const drill = await loadDrill(entry);
  return controlSkipReason(drillWithRunbook(drill, runbookKindOf(drill, "that-must-pass", hasCustomRunbook)), control);
}

/** Yields the errors in a drill.ts that involve several fields or drills. The caller adds the file name. */
function* scenarioProblems(drills: readonly Drill[], folder: string): Generator<string> {
  if (drills.length === 0) yield "has an empty list as its default export: expected at least one case";
  if (!drills.every((drill) => "platform" in drill))
    yield "has no drill as its default export: expected `export default defineDrill({...})`, or a list of drills";
  const names = drills.map(drillName);
  for (const [index, drill] of drills.entries()) {
    if (drill.id !== folder) yield `declares the id "${drill.id}" in a folder named ${folder}: they must be equal`;
    if (drill.case === null && drills.length > 1) yield "has several drills of which one has no case: name each case";
    if (drill.case !== null && !NAME.test(drill.case))
      yield `declares the case "${drill.case}": expected a name such as damaged-wal`;
    if (names.indexOf(drillName(drill)) !== index) yield `declares ${drillName(drill)} twice: rename one case`;
    for (const problem of [...recoveryGoalProblems(drill), ...choiceProblems(drill), ...expectationProblems(drill)])
      yield drill.case === null ? problem : `${problem} (case ${drill.case})`;
  }
}

function* recoveryGoalProblems({ controls, objectives, recoveryPoint, runbook, platform }: Drill): Generator<string> {
  const { kind } = recoveryPoint;
  const { rpo, rto } = objectives;
  if (runbook === null && typeof controls.selfHealing !== "string")
    yield "has no runbook: set controls.selfHealing to the reason why the fault heals by itself";
  if (runbook === null && kind !== "everything")
    yield "has no runbook, so no write may be lost: expected the recovery point everything";
  if (!parseDurationMs(rto ?? "")) yield `declares the rto "${rto}": expected a duration such as "2m"`;
  if (kind === "nothing" && rpo !== null) yield "has an rpo but keeps no data: expected objectives.rpo to be null";
  if (kind !== "nothing" && !rpo) yield `declares the rpo ${rpo}: expected a duration, "0s" if no write may be lost`;
  // "Keep all writes up to the backup" needs revisions: without them, writes cannot be ordered against the backup.
  if (kind === "backup" && unsupportedOn(platform).revisions !== undefined)
    yield "declares the recovery point backup of a store without revisions: expected everything, nothing or survivor-commit";
}

function* choiceProblems({ choices = {}, variant = {} }: Drill): Generator<string> {
  for (const [choice, values] of Object.entries(choices)) {
    if (values.length === 0 || ![choice, ...values].every((name) => NAME.test(name)))
      yield `declares the choice "${choice}": expected names such as order: ["up", "down"]`;
    const chosenValue = variant[choice];
    if (chosenValue === undefined)
      yield `does not say how it reads ${choice}: expected one of ${values.join(", ")} in variant`;
    else if (!values.includes(chosenValue))
      yield `reads ${choice} as "${chosenValue}": expected one of ${values.join(", ")}`;
  }
  for (const choice of Object.keys(variant))
    if (!Object.hasOwn(choices, choice)) yield `reads ${choice}, which is none of its choices`;
}

function* expectationProblems({ expected }: Drill): Generator<string> {
  if (expected.kind !== "failed") return;
  const { mayAlsoFail = [], corrected, findings = [], stopsAt } = expected as Partial<ExpectedFailure>;
  if (findings.length === 0) yield "is expected to fail without saying how: list the checks in `expected.findings`";
  // A drill that expects its runbook to stop early must name the steps at which it may stop.
  const mayStopEarly = allowsEarlyStop({ mayAlsoFail, findings });
  if (mayStopEarly && !(Array.isArray(stopsAt) && stopsAt.length > 0))
    yield "declares every-step-ran without saying where the runbook stops: list the steps in `expected.stopsAt`";
  if (!mayStopEarly && stopsAt !== undefined) yield "sets `expected.stopsAt` but declares no failure of every-step-ran";
  if (typeof corrected?.runbook !== "string")
    yield "is expected to fail and has no corrected runbook: set `expected.corrected.runbook`";
}

/** The validated inputs of a run. */
export interface PreparedRun {
  /** The drill, adjusted to the runbook that this run follows. */
  readonly drill: Drill;
  readonly runbookKind: RunbookKind;
  /** The parsed runbook, or null if the cluster must recover by itself. */
  readonly runbook: Runbook | null;
  readonly load: LoadScriptFile | null;
}

/**
 * Loads the requested drill and maps its runbook to the drill's machines.
 * @throws MultipleCasesError if the request names a folder with several drills.
 * @throws DrillError `usage` if the drill fails to load, and for a control that does not apply, a missing k6
 * script or an unusable runbook.
 */
export async function prepareRun(request: WorkerRequest): Promise<PreparedRun> {
  const declaredDrill = withRequestedData(await loadDrill(request.drill), request);
  const runbookKind = runbookKindOf(declaredDrill, request.runbookKind, request.runbook !== undefined);
  const drill = drillWithRunbook(declaredDrill, runbookKind);
  controlPlan(drill, request.control, request.pastRecovery);
  const load = findLoadScript(drill, request);
  if (drill.runbook === null) {
    if (request.runbook === undefined) return { drill, runbookKind, runbook: null, load };
    throw badInput(`${drillName(drill)} heals by itself: it has no runbook for --runbook to replace.`);
  }
  const file = request.runbook ?? runbookFileOf(request.drill, drill);
  const formatPath = (path: string): string => shortenPath(path, process.cwd());
  const runEnv = runEnvOf(drill, request.substrate === "process");
  const refuse = (lines: readonly string[]): never => {
    throw badInput(`The runbook cannot be followed as it stands; nothing was started.\n${lines.join("\n")}`);
  };
  const places = { drillFile: request.drill.file, formatPath };
  const { code, questions } = withinLimits(formatPath(file), () => loadDrillCode(drill, file, runEnv, places));
  if (questions.length > 0) refuse(questions);
  if (code.at(-1)?.part === "recovery") return { ...bindCode({ drill }, code, runEnv), runbookKind, load };
  const source = readSource(file, formatPath);
  const plan = withinLimits(source.file, () => drillPlan(drill, source, runEnv));
  if (plan.questions.length === 0)
    return { ...bindCode(bindRunbook(drill, source, plan, runEnv), code, runEnv), runbookKind, load };
  const command = `${PROGRAM} read ${relative(".", file)} --drill ${drillName(drill)}`;
  const lines =
    source.planText === null
      ? [`  ${source.file} has no plan. To draft ${source.planFile}: ${command} --write`]
      : [...plan.questions.map((question) => formatQuestion(question, source)), `To see the plan: ${command}`];
  return refuse(lines);
}

export function runbookFileOf({ file }: CatalogueEntry, { code, runbook }: Drill): string {
  return code?.run !== undefined && runbook === code.file ? file : resolve(dirname(file), runbook ?? "");
}

function withRequestedData(drill: Drill, { data: snapshot, gigabytes }: WorkerRequest): Drill {
  if (snapshot === undefined && gigabytes === undefined) return drill;
  if (drill.platform.data !== undefined) {
    return { ...drill, platform: definePlatform({ ...drill.platform, data: { snapshot, gigabytes } }) };
  }
  throw badInput(
    `The platform ${drill.platform.name} takes no start data. --data and --sizes are for drills on etcd().`,
  );
}

/** Finds the run's k6 script, if any. A control run gets none, so that k6 cannot affect its outcome. */
function findLoadScript({ load }: Drill, { control, drill, load: loadFile }: WorkerRequest): LoadScriptFile | null {
  const path = loadFile ?? (load === undefined ? null : join(dirname(drill.file), load.k6));
  if (path === null || control !== "none") return null;
  const shownPath = shortenPath(path, process.cwd());
  if (statSync(path, { throwIfNoEntry: false })?.isFile() === true) return { path, displayPath: shownPath };
  throw badInput(`There is no k6 script ${shownPath}; nothing was started.`);
}

/** Whether `file` is the drill's own runbook or that runbook's plan. */
export async function drillUsesRunbook(entry: CatalogueEntry, file: string): Promise<boolean> {
  const drill = entry.loadError === undefined ? await loadDrill(entry) : null;
  const keyOf = (path: string): string => (formOf(path) === null ? defaultPlanPath(path) : path);
  return drill !== null && drill.runbook !== null && keyOf(runbookFileOf(entry, drill)) === keyOf(file);
}
