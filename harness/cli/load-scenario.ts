/** Loads and validates scenarios. Its imports are heavy, so keep it off the supervisor's startup path. */
import { registerHooks, type ModuleHooks, type ResolveHookSync } from "node:module";
import { pathToFileURL } from "node:url";
import { badInput, didYouMean, DrillError, messageOf, unknownName } from "../core/index.ts";
import { drillName, drillWithRunbook, runbookKindOf, whyNotRun, type Drill } from "../drill/index.ts";
import type { ControlKind } from "../ledger/index.ts";
import { folderOf, SCENARIOS_DIR, shownPath, type CatalogueEntry } from "./catalogue.ts";
import { scenarioFlaw } from "./scenario-flaws.ts";
import { SeveralCases } from "./several-cases.ts";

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
