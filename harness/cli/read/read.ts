/** `read`: prints a runbook's plan, mistakes, open questions and unconfirmed text, without starting a cluster. */
import { existsSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { badInput, PROGRAM, shellJoin, readTextFile, runSecrets, tryOr } from "../../core/index.ts";
import { drillName } from "../../drill/phases/index.ts";
import { defaultPlanPath, formOf } from "../../runbook/index.ts";
import {
  availableDrills,
  DRILL_MODULE_NAMES,
  SCENARIOS_DIR,
  type CatalogueEntry,
} from "../../runner/load/catalogue.ts";
import { selectDrills } from "../../runner/load/select-drills.ts";
import { drillUsesRunbook, loadScenario } from "../../runner/load/load-scenario.ts";
import { readScenarios } from "../../runner/load/read-scenarios.ts";
import { withinLimits } from "../../runner/load/within-limits.ts";
import { Project } from "./project.ts";
import { readCode } from "./code.ts";
import type { ReadArguments } from "./command.ts";
import { readMarkdown } from "./markdown.ts";
import { readUndrillable } from "./undrillable.ts";
import type { Terminal } from "../../runner/terminal/index.ts";

/**
 * Prints the runbook's plan, lint findings and open questions.
 * @param knownDrill the drill that `command.drill` names, if the caller has found it already.
 * @returns the exit code; see `read --help`.
 */
export async function read(command: ReadArguments, terminal: Terminal, knownDrill?: CatalogueEntry): Promise<number> {
  const { cwd } = terminal;
  if (command.write && command.accept === true) {
    throw badInput(
      "You can't combine --write and --accept. Fill in the plan from --write first, then confirm it with --accept.",
    );
  }

  const project = new Project(cwd, [command.file, command.old]);
  const text = readRunbookText(command.file, project);
  if (command.old !== undefined) readRunbookText(command.old, project);

  const form = withinLimits(command.file, () => formOf(resolve(cwd, command.file)));
  const entry =
    knownDrill ??
    (command.drill === undefined ? await findOwnDrill(command.file, project) : await findDrill(command.drill, cwd));

  // If the drill's runbook is a function in this same file, `findOwnDrill` has found it, and the file can be read.
  if (entry === null && DRILL_MODULE_NAMES.includes(basename(command.file))) {
    throw badInput(
      `${command.file} is a drill. Pass its runbook: ${PROGRAM} read RUNBOOK --drill ${shellJoin([command.file])}`,
    );
  }

  const context = { command, entry, project, terminal };
  const refusalCode = entry === null ? await readUndrillable(text, context) : undefined;
  if (refusalCode !== undefined) return refusalCode;

  return form === null ? readMarkdown(context) : readCode(context);
}

/** @throws DrillError `usage` if the file is unreadable, or in another markup. */
export function readRunbookText(file: string, project: Project): string {
  if (!existsSync(resolve(project.cwd, file))) throw badInput(`There is no runbook ${file}.`);
  if (file.endsWith(".adoc")) throw badInput(`${file} is AsciiDoc, not Markdown. Convert it to Markdown.`);
  if (file.endsWith(".rst")) {
    throw badInput(`${file} is reStructuredText, not Markdown. Convert it: pandoc --from rst --to gfm.`);
  }

  const text = project.read(file);
  runSecrets.addFrom(text);
  return text;
}

/** The project's first drill that executes the runbook. @throws the error of a drill that may, but does not load. */
export async function findOwnDrill(file: string, project: Project): Promise<CatalogueEntry | null> {
  const runbook = resolve(project.cwd, file);
  const loadErrors: unknown[] = [];

  for (const entry of availableDrills(project.cwd)) {
    if (entry.file.startsWith(SCENARIOS_DIR) || !mayFollow(entry.file, runbook, project)) continue;

    try {
      for (const drill of await loadScenario(entry)) {
        const ofCase = { ...entry, id: drillName(drill) };
        if (await drillUsesRunbook(ofCase, runbook)) return ofCase;
      }
    } catch (error) {
      loadErrors.push(error);
    }
  }

  if (loadErrors.length > 0) throw loadErrors[0];
  return null;
}

/** Whether a drill.ts lies beside the runbook, or quotes its path or its plan's. Loading it to ask would run it. */
function mayFollow(drillFile: string, runbook: string, project: Project): boolean {
  const text = tryOr(() => readTextFile(project.locate(drillFile)), undefined);
  if (text === undefined) return false;

  const folder = dirname(drillFile);
  if (folder === dirname(runbook)) return true;

  const quotedTexts = ['"', "'", "`"].flatMap((quote) => text.split(quote));
  return quotedTexts
    .map((quoted) => resolve(folder, quoted))
    .some((path) => path === runbook || path === defaultPlanPath(runbook) || defaultPlanPath(path) === runbook);
}

async function findDrill(name: string, cwd: string): Promise<CatalogueEntry> {
  const [entry, secondMatch] = await selectDrills([name], {
    known: availableDrills(cwd),
    cwd,
    expandCases: true,
    loadDrills: readScenarios,
  });
  if (entry === undefined || secondMatch !== undefined) {
    throw badInput(`--drill ${name} matches several drills. Name one, such as ${entry?.id}.`);
  }
  return entry;
}
