/** Loads and validates scenarios. Its imports are heavy, so keep it off the supervisor's startup path. */
import { registerHooks, type ModuleHooks, type ResolveHookSync } from "node:module";
import { pathToFileURL } from "node:url";
import { badInput, didYouMean, DrillError, messageOf, parseDurationMs, unknownName } from "../core/index.ts";
import {
  drillName,
  drillWithRunbook,
  runbookKindOf,
  whyNotRun,
  type DeclaredControls,
  type Drill,
  type ExpectedFailure,
  type Load,
} from "../drill/index.ts";
import { mayStop, type ControlKind, type RecoveryPointPlan } from "../ledger/index.ts";
import type { System } from "../system/index.ts";
import { folderOf, NAME, SCENARIOS_DIR, SeveralCases, shownPath, type CatalogueEntry } from "./catalogue.ts";

const LIBRARY = new URL(import.meta.url.endsWith(".ts") ? "../index.ts" : "../index.js", import.meta.url).href;

let hooks: ModuleHooks | undefined;

/** A user's scenario imports the Drillbook that runs it. It is an ES module, although `npm init` writes `"type": "commonjs"`. */
const resolveOwn: ResolveHookSync = (specifier, context, next) => {
  const resolved = next(specifier === "drillbook" ? LIBRARY : specifier, context);
  return resolved.url.endsWith(".ts") ? { ...resolved, format: "module-typescript" } : resolved;
};

/**
 * Imports a scenario: all drills in it, in its own order.
 * @throws DrillError `harness` when it cannot be imported or is no scenario; the message names the file and what is missing.
 */
export async function loadScenario({ id, file }: CatalogueEntry): Promise<readonly Drill[]> {
  let module: { readonly default?: unknown };
  if (!file.startsWith(SCENARIOS_DIR)) hooks ??= registerHooks({ resolve: resolveOwn });
  try {
    module = (await import(pathToFileURL(file).href)) as { readonly default?: unknown };
  } catch (error) {
    if (error instanceof DrillError) throw badInput(`${shownPath(file, process.cwd())}: ${error.message}`);
    const missing = /'drillbook' does not provide an export named '(.+)'/.exec(messageOf(error))?.[1];
    if (missing !== undefined) {
      const names = Object.keys((await import(LIBRARY)) as object);
      throw badInput(`${shownPath(file, process.cwd())}: ${unknownName("import", missing, names)}`);
    }
    // Only the stack has the source location.
    const place = error instanceof SyntaxError ? ` (${error.stack?.split("\n", 1)[0]})` : "";
    const message = `${file} could not be imported: ${messageOf(error)}${place}`;
    throw new DrillError("harness", "load scenario", message, { cause: error });
  }
  const named = (drill: unknown): unknown =>
    typeof drill === "object" && drill !== null ? { id: folderOf(id), ...drill } : drill;
  const drills = Array.isArray(module.default) ? module.default.map(named) : named(module.default);
  const flaw = scenarioFlaw(drills, folderOf(id));
  if (flaw !== undefined) {
    throw new DrillError("harness", "load scenario", `${file} ${flaw} (docs/writing-a-drill.md shows a whole one).`);
  }
  return [drills as Drill | readonly Drill[]].flat();
}

/**
 * The one drill of an entry.
 * @throws SeveralCases when the entry stands for several.
 * @throws DrillError as `loadScenario`, and `usage` when the scenario has no case of this name.
 */
export async function loadDrill(entry: CatalogueEntry): Promise<Drill> {
  const drills = await loadScenario(entry);
  const exact = drills.find((drill) => drillName(drill) === entry.id);
  if (exact !== undefined) return exact;
  const names = drills.map(drillName);
  if (entry.id === folderOf(entry.id)) throw new SeveralCases(names);
  throw new DrillError(
    "usage",
    "command line",
    `There is no drill ${JSON.stringify(entry.id)}.${didYouMean(entry.id, names)}\nIts scenario has: ${names.join(", ")}.`,
  );
}

/** Why a control does not apply to a drill, or null. `isGiven`: `--runbook` is set. */
export async function whyNoControl(
  entry: CatalogueEntry,
  control: ControlKind,
  isGiven: boolean,
): Promise<string | null> {
  const drill = await loadDrill(entry);
  return whyNotRun(drillWithRunbook(drill, runbookKindOf(drill, "that-must-pass", isGiven)), control);
}

// Runtime validation, since scenarios may not have been type-checked.

/** The first problem, phrased to follow the file name, or undefined. */
function scenarioFlaw(value: unknown, id: string): string | undefined {
  if (!Array.isArray(value)) return drillFlaw(value, id);
  if (value.length === 0) return "has an empty list as its default export: expected at least one case";
  for (const [index, one] of value.entries()) {
    const flaw = drillFlaw(one, id);
    if (flaw !== undefined) return `${flaw} (the case with the index ${index})`;
  }
  const drills = value as readonly Drill[];
  if (drills.length > 1 && drills.some((drill) => drill.case === null))
    return "has several drills of which one has no case: expected each to name its own";
  const names = drills.map(drillName);
  const twice = names.find((name, index) => names.indexOf(name) !== index);
  return twice === undefined ? undefined : `declares ${twice} twice: expected each case to have a name of its own`;
}

const OBJECTS = [
  "expected",
  "system",
  "fault",
  "detection",
  "recoveryPoint",
  "objectives",
  "membership",
  "controls",
] as const;

function drillFlaw(value: unknown, id: string): string | undefined {
  if (typeof value !== "object" || value === null || Array.isArray(value))
    return "has no drill as its default export: expected `export default defineDrill({...})`, or a list of such";
  const drill = value as Partial<Record<keyof Drill, unknown>>;
  for (const name of ["id", "title", "proves"] as const) {
    if (typeof drill[name] !== "string" || drill[name] === "") return `declares no ${name}: expected a text`;
  }
  const flaw = runbookFlaw(drill) ?? readingFlaw(drill);
  if (flaw !== undefined) return flaw;
  if (drill.case !== null && (typeof drill.case !== "string" || !NAME.test(drill.case)))
    return `declares the case ${JSON.stringify(drill.case) ?? "undefined"}: expected a name such as damaged-wal, or null where the folder holds one drill`;
  for (const name of OBJECTS) {
    if (typeof drill[name] !== "object" || drill[name] === null) return `declares no ${name}: expected an object`;
  }
  const objective = objectivesFlaw(drill.objectives as object, drill.recoveryPoint as Partial<RecoveryPointPlan>);
  if (objective !== undefined) return objective;
  if (drill.preparation !== null && typeof drill.preparation !== "function")
    return "does not say whether it prepares anything: expected preparation to be a function that binds roles, or null";
  const expected = drill.expected as Partial<ExpectedFailure>;
  if (expected.kind === "failed" && (expected.findings?.length ?? 0) === 0)
    return "is expected to fail without saying how: expected `expected.findings` to name the checks that fail";
  const stop = stopFlaw(expected);
  if (stop !== undefined) return stop;
  if (expected.kind === "failed" && typeof expected.corrected?.runbook !== "string")
    return "is expected to fail and has no corrected runbook: expected `expected.corrected.runbook`";
  const lacking = unsupportedFeatureFlaw(
    drill.recoveryPoint as Partial<RecoveryPointPlan>,
    drill.system as Partial<System>,
  );
  if (lacking !== undefined) return lacking;
  if (typeof drill.roles !== "function") return "declares no roles: expected a function that binds them";
  const { k6 } = { ...(drill.load as Partial<Load>) };
  if (drill.load !== undefined && typeof k6 !== "string")
    return 'declares a load that is none: expected `load: k6("checkout.ts")`';
  if (drill.id !== id)
    return `declares the id ${JSON.stringify(drill.id)} in a folder named ${id}: expected both to be equal`;
  return undefined;
}

/** An RPO is meaningless if the runbook promises to keep no data. */
function objectivesFlaw(
  { rpo, rto }: { readonly rpo?: string | null; readonly rto?: string },
  { kind }: Partial<RecoveryPointPlan>,
): string | undefined {
  if (!parseDurationMs(rto ?? "")) return `declares the rto ${JSON.stringify(rto)}: expected a duration such as "2m"`;
  if (kind === "nothing")
    return rpo === null ? undefined : "promises an rpo and to keep nothing: expected objectives.rpo to be null";
  return parseDurationMs(rpo ?? "") === undefined
    ? `declares the rpo ${JSON.stringify(rpo)}: expected a duration, "0s" where no acknowledged write may be lost`
    : undefined;
}

/** An expected failure only matches if the runbook stops at a declared step. */
function stopFlaw({ alsoPossible = [], findings = [], kind, stopsAt }: Partial<ExpectedFailure>): string | undefined {
  if (kind !== "failed") return undefined;
  const says = Array.isArray(stopsAt) && stopsAt.length > 0;
  if (mayStop({ alsoPossible, findings }))
    return says
      ? undefined
      : "declares every-step-ran without saying where the runbook stops: expected `expected.stopsAt` to name the step, or the few that it can be";
  return stopsAt === undefined
    ? undefined
    : "says in `expected.stopsAt` where the runbook stops, and declares no failure of every-step-ran: expected both, or neither";
}

/** Without revisions, writes cannot be ordered against this recovery point. */
function unsupportedFeatureFlaw(
  { kind }: Partial<RecoveryPointPlan>,
  { unsupported }: Partial<System>,
): string | undefined {
  const revisions = unsupported?.revisions;
  if (revisions === undefined || kind !== "backup") return undefined;
  return `declares the recovery point ${kind} of a store without revisions (${revisions}): expected everything, nothing, or survivor-commit, whose point is what the survivor itself holds`;
}

/** A drill without a runbook must be self-healing and lose no data. */
function runbookFlaw({ controls, recoveryPoint, runbook }: Partial<Record<keyof Drill, unknown>>): string | undefined {
  if (typeof runbook === "string" && runbook !== "") return undefined;
  if (runbook !== null) return "declares no runbook: expected a text, or null where nobody acts";
  if (typeof (controls as Partial<DeclaredControls> | null)?.selfHealing !== "string")
    return "has no runbook and does not say why: expected controls.selfHealing to say why the fault ends by itself";
  return (recoveryPoint as Partial<RecoveryPointPlan> | null)?.kind === "everything"
    ? undefined
    : "has no runbook, so that there is no recovery that may lose a write: expected the recovery point everything";
}

function readingFlaw({ choices = {}, reading = {} }: Partial<Record<keyof Drill, unknown>>): string | undefined {
  if (!isRecord(choices) || !isRecord(reading))
    return 'declares choices or a reading that are no objects: expected `choices: { order: ["up", "down"] }, reading: { order: "up" }`';
  for (const [choice, values] of Object.entries(choices)) {
    if (!NAME.test(choice)) return `declares the choice ${JSON.stringify(choice)}: expected a name such as order`;
    if (
      !Array.isArray(values) ||
      values.length === 0 ||
      values.some((value) => typeof value !== "string" || !NAME.test(value))
    )
      return `declares no values for the choice ${choice}: expected names, such as ["up", "down"]`;
    const chosen = reading[choice];
    if (chosen === undefined)
      return `does not say how it reads ${choice}: expected one of ${values.join(", ")} in reading`;
    if (!values.includes(chosen))
      return `reads ${choice} as ${JSON.stringify(chosen)}: expected one of ${values.join(", ")}`;
  }
  const unknown = Object.keys(reading).find((choice) => !Object.hasOwn(choices, choice));
  return unknown === undefined ? undefined : `reads ${unknown}, which is none of its choices: expected it in choices`;
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
