/** Prints the runner's events. */
import { join } from "node:path";
import { pathForDisplay, printableLines } from "../../core/index.ts";
import type { Note, Reporter, RunBegin, RunEnd, RunError, RunProgress, Summary } from "../reporter.ts";
import { Progress, progressModeOf } from "./progress.ts";
import { printError, wantsColor, type OutputStream, type Terminal } from "./terminal.ts";

interface TerminalReporterOptions {
  /** Gets the progress and the verdicts. Errors always go to stderr. */
  readonly output: OutputStream;
  readonly isVerbose?: boolean;
}

export class TerminalReporter implements Reporter {
  readonly #terminal: Terminal;
  readonly #output: OutputStream;
  readonly #isVerbose: boolean;
  #notes: Progress;
  readonly #progressByRunId = new Map<string, Progress>();

  constructor(terminal: Terminal, { isVerbose = false, output }: TerminalReporterOptions) {
    this.#terminal = terminal;
    this.#output = output;
    this.#isVerbose = isVerbose;
    this.#notes = new Progress(output, { mode: progressModeOf(output, terminal.environment) });
  }

  onRunBegin(run: RunBegin): void {
    const { jobs, runId, usualDurationMs } = run;
    this.#notes.note(headingOf(run));

    // Parallel runs would overwrite each other's status line, and mix their phases and steps.
    const mode = jobs > 1 ? "notes" : progressModeOf(this.#output, this.#terminal.environment);
    this.#notes = new Progress(this.#output, { mode });

    const options = { mode, isVerbose: this.#isVerbose, runId, usualDurationMs };
    this.#progressByRunId.set(runId, new Progress(this.#output, options));
  }

  onProgress({ entry, runId }: RunProgress): void {
    this.#progressByRunId.get(runId)?.entry(entry);
  }

  onRunEnd({ coloredVerdict, connectionHelp, problems, runId, verdict }: RunEnd): void {
    this.#closeProgress(runId);
    this.#output.write(`\n${wantsColor(this.#output, this.#terminal.environment) ? coloredVerdict : verdict}`);

    for (const line of connectionHelp) this.#notes.note(line);
    for (const problem of problems) printError(this.#terminal, `broken: ${problem}`);
  }

  onRunError({ drillId, message, outcome, runId }: RunError): void {
    this.#closeProgress(runId);

    if (outcome === "skipped") {
      this.#notes.note(`SKIPPED  ${drillId}: ${message}`);
    } else {
      printError(this.#terminal, `${drillId}: ${message}`);
    }
  }

  onNote({ level, text }: Note): void {
    if (level === "status") {
      this.#notes.status(text);
    } else if (level === "info") {
      this.#notes.note(text);
    } else {
      this.#notes.status("");
      printError(this.#terminal, text);
    }
  }

  onEnd({ suite }: Summary): void {
    if (suite !== undefined) this.#output.write(suiteText(suite, this.#terminal.cwd));
  }

  #closeProgress(runId: string): void {
    this.#progressByRunId.get(runId)?.[Symbol.dispose]();
    this.#progressByRunId.delete(runId);
  }
}

/** The combined verdict of several runs, and where its report is. */
export function suiteText({ reportDir, verdict }: NonNullable<Summary["suite"]>, cwd: string): string {
  if (reportDir === undefined) return `\n${verdict}\n`;

  const reportFile = pathForDisplay(join(reportDir, "report.html"), cwd);
  return `\n${verdict}\n  Report  ${printableLines(reportFile)}\n`;
}

function headingOf({ control, drillId, runbookKind, runId, seed, versions }: RunBegin): string {
  const parts = [control === "none" ? `drill ${drillId}` : `control ${control} of ${drillId}`];
  if (runbookKind === "corrected") parts.push("with its corrected runbook");

  const versionLabels = Object.entries(versions).map(([name, version]) => `${name} ${version}`);
  return [...parts, `seed ${seed}`, ...versionLabels, `run ${runId}`].join(", ");
}
