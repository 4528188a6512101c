/** The arguments, output formats and exit codes of `read`. */
import type { SkeletonChoices } from "../../runbook/skeleton/index.ts";
import type { CatalogueEntry } from "../../runner/load/catalogue.ts";
import type { Project } from "./project.ts";
import type { Prompts } from "./prompts.ts";
import { toJson, toSarif } from "./formats.ts";
import { toAnnotation, writeText, type Terminal } from "../../runner/terminal/index.ts";
import { printableJson, printableLines, redactTexts, type Diagnostic } from "../../core/index.ts";

export interface ReadArguments {
  readonly file: string;
  /** The path of an earlier version of the runbook, to compare with. */
  readonly old?: string;
  /** A git revision with an earlier version of the runbook and its plan. */
  readonly base?: string;
  readonly drill?: string;
  readonly format: "text" | "json" | "sarif" | "github";
  /** Exit with 1 if a mistake has this severity or a worse one. */
  readonly failOn?: "error" | "note";
  readonly write: boolean;
  readonly accept?: boolean;
  /** With `write`: what the user has chosen for a new plan. */
  readonly choices?: SkeletonChoices;
  /** If set, the user completes the plan in an editor, and is then asked to confirm it. */
  readonly prompts?: Prompts | undefined;
  /** With `prompts`: what the user types to continue after leaving. Default: `read --accept`. */
  readonly continueCommand?: string;
}

export const EXIT_MISTAKES = 1;
export const EXIT_OPEN_QUESTIONS = 3;

/** What `read` knows before it looks at the runbook's content. */
export interface ReadContext {
  readonly command: ReadArguments;
  /** The drill against which the runbook is checked. */
  readonly entry: CatalogueEntry | null;
  readonly project: Project;
  readonly terminal: Terminal;
}

interface Output {
  readonly diagnostics: readonly Diagnostic[];
  /** The lines of each paragraph of the text. Empty paragraphs are left out. */
  readonly paragraphs: readonly (readonly string[])[];
  readonly json: object;
}

/** Prints the output in the chosen format, without secrets. */
export async function print(output: Output, { command, terminal }: ReadContext): Promise<void> {
  await writeText(terminal.stdout, `${render(withoutSecrets(output), command.format, terminal.cwd)}\n`);
}

/** Redacts each text before a format escapes it. A secret can span the lines of a paragraph. */
function withoutSecrets(output: Output): Output {
  const paragraphs = output.paragraphs.filter((lines) => lines.length > 0).map((lines) => [lines.join("\n")]);
  return redactTexts({ ...output, paragraphs });
}

function render({ diagnostics, json, paragraphs }: Output, format: ReadArguments["format"], cwd: string): string {
  if (format === "github") return diagnostics.map((diagnostic) => toAnnotation(diagnostic, cwd)).join("\n");
  if (format === "sarif") return printableJson(toSarif(diagnostics));
  if (format === "json") return printableJson({ ...json, diagnostics: diagnostics.map(toJson) });

  return printableLines(paragraphs.join("\n\n"));
}

/** Whether `--fail-on` applies. */
export function failsOn(mistakes: readonly Diagnostic[], { failOn }: ReadArguments): boolean {
  return failOn !== undefined && mistakes.some(({ severity }) => severity === "error" || severity === failOn);
}
