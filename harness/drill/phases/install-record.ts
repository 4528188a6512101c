/** Keeps what one installer has done: its steps, its log, and why it has failed. */
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { blamedStepOf } from "../../analysis/changes/index.ts";
import { formatMs, type RunContext } from "../../core/index.ts";
import {
  hasSucceeded,
  withoutPrivateOutput,
  type EntryOf,
  type InstallFailure,
  type LedgerEntry,
  type Recorder,
  type StepEntry,
} from "../../ledger/index.ts";
import { hintForCode, WORKSTATION_ROLE, type BoundCode } from "../../runbook/index.ts";

/** The name of the installers' log in a run's evidence. */
export const INSTALL_LOG_FILE = "install.log";

interface InstallRecordOptions {
  readonly run: RunContext;
  readonly ledger: Recorder;
  /** See `InstallerOptions`. */
  readonly outputFolder: string;
}

/** Takes an installer's entries in place of the ledger, where its steps would count as those of the runbook. */
export class InstallRecord implements Recorder {
  readonly steps: StepEntry[] = [];
  readonly skippedPlays: Pick<EntryOf<"play-skipped">, "file" | "line">[] = [];
  readonly #code: BoundCode;
  readonly #options: InstallRecordOptions;

  constructor(code: BoundCode, options: InstallRecordOptions) {
    this.#code = code;
    this.#options = options;
    this.#log(`=== ${code.file}\n`);
  }

  /** The step at which the installer has stopped. */
  get stop(): StepEntry | undefined {
    return this.steps.find((step) => !hasSucceeded(step));
  }

  record(entry: LedgerEntry): void {
    if (entry.kind === "step") this.#addStep(entry);
    if (entry.kind === "run-error") this.#options.ledger.record(entry);

    if (entry.kind === "play-skipped") {
      this.skippedPlays.push({ file: entry.file, line: entry.line });
      this.#log(`--- ${entry.file}:${entry.line}: the play matched no host\n`);
    }
  }

  flush(): void {}

  /** Call it once the installer has ended. @param isSuccess whether it has exited with 0. */
  findFailure(isSuccess: boolean): InstallFailure | undefined {
    const { file } = this.#code;
    const { stop } = this;
    if (stop !== undefined) return this.#describeStop(stop);
    if (!isSuccess) return { message: `the installer ${file} failed`, help: [] };

    // Ansible exits with 0 if its plays match no host. A playbook that has only plays for localhost skips none.
    const hasReachedHost = this.steps.some(({ node }) => node !== WORKSTATION_ROLE);
    if (hasReachedHost || this.skippedPlays.length === 0) return undefined;

    // Tags may select only a play for localhost, such as the one that creates a CA.
    const hasTags = this.#code.args?.some((arg) => /^(?:--tags|-t)\b/.test(arg)) === true;
    if (hasTags && this.steps.length > 0) return undefined;

    const help = [
      "Check that the inventory has the groups that the plays name, and that the site's hosts are in them.",
    ];
    return { message: `the installer ${file} matched no host`, help };
  }

  #describeStop(stop: StepEntry): InstallFailure {
    const blamed = blamedStepOf(this.steps, stop);
    const { command, exitCode, file = this.#code.file, id, isCutOff, line, node, outputTail } = blamed;
    const status = blamed.status === "ran" || blamed.status === "timed-out" ? blamed.status : "session-ended";
    const optionalFields = { ...(command !== undefined && { command }), ...(isCutOff && { isCutOff }) };

    const isTask = this.#code.form === "playbook" && command !== undefined;
    const location = isTask ? `${file}:${line} ("${id}")` : `${file}:${line}`;
    return {
      message: `the installer stopped at ${location}`,
      step: { file, line, id, node: node ?? WORKSTATION_ROLE, status, exitCode, outputTail, ...optionalFields },
      help: this.#helpFor(stop),
    };
  }

  #helpFor({ hint, outputTail, status }: StepEntry): string[] {
    const advice = hint ?? hintForCode(this.#code, outputTail);
    if (advice !== undefined) return [advice];
    if (status !== "timed-out") return [];

    const limit = formatMs(this.#code.timeoutMs);
    return [`${this.#code.file} may take ${limit}. If it needs longer, set "timeout" under "install" in the site.`];
  }

  #addStep(recorded: StepEntry): void {
    const { outputFolder, run } = this.#options;
    const step = run.hidesOutput ? withoutPrivateOutput(recorded, new Set()) : recorded;
    this.steps.push(step);

    const { exitCode, file = this.#code.file, id, line, node, outputFile, outputTail, status } = step;
    const ending = exitCode === null ? status : `exit ${exitCode}`;
    const duration = formatMs((step.endMs ?? 0) - (step.startMs ?? 0));
    this.#log(`--- ${file}:${line} on ${node}: ${id} (${ending}, ${duration})\n`);

    const output = outputFile === null ? outputTail : readFileSync(join(outputFolder, outputFile), "utf8");
    if (output !== "") this.#log(`${output.trimEnd()}\n`);
  }

  #log(text: string): void {
    appendFileSync(join(this.#options.run.evidenceDir, INSTALL_LOG_FILE), text);
  }
}
