/** Passes a value that one step prints to later steps (`saveOutput`). */
import { runSecrets, type RunContext } from "../../core/index.ts";
import type { BlockResult, ShellSession } from "../../sandbox/machine/index.ts";
import { findMatches } from "../plan/output-pattern.ts";
import type { RunbookStep } from "../plan/runbook-step.ts";
import { MAX_OUTPUT_BYTES } from "./step-output.ts";

type Limits = Parameters<ShellSession["run"]>[1];
type StepLimits = Limits & {
  /** Gets Drillbook's own reason for a failure. */
  readonly printError: (chunk: Uint8Array) => void;
};
type SavedOutput = NonNullable<RunbookStep["savedOutput"]>;

/** The values of one name, by the machine whose steps get them. */
type ValuesByMachine = Map<string | typeof EVERY_MACHINE, string>;

/** What a step's stdout offers as one of its values. */
interface Selection {
  /** The texts that may be the value, and so must be kept secret. */
  readonly candidates: readonly string[];
  /** Unset if there is exactly one candidate, and it is a plain word. */
  readonly problem?: string;
}

/**
 * A word that means the same to every shell, inside and outside of quotes and here-documents. Quoting cannot make other
 * text safe, because nobody knows how many shells will parse it: `ssh`, `su -c` and any wrapper each add one.
 */
export const PLAIN_WORD = /^[\w.:/+=@%,-]{1,8192}$/;
/** The line that plan/print-saved-output.sh prints. */
const ENCODED_OUTPUT = /^drillbook-saved-output:([\da-f]*)\r?$/m;
/** How much of the end of stdout that script prints. */
const MAX_STDOUT_BYTES = 65_536;
/** A loose pattern matches most words, and the run's other output must stay readable. */
const MAX_SECRET_CANDIDATES = 10;
const NOT_A_WORD = "is not one word of letters, digits and _.:/+=@%,-.";
const HIDDEN_OUTPUT = "[secret left out: saved output]";

/** Like a missing variable, a missing value stops the runbook even at a step that may fail. */
const CANNOT_RUN: BlockResult = { status: "ran", exitCode: 127 };
const FAILED: BlockResult = { status: "ran", exitCode: 1 };

const EVERY_MACHINE = Symbol("every machine");

/** The values outlive the shells, so that the recovery can use what a step printed before the fault. */
const valuesByRun = new WeakMap<RunContext, Map<string, ValuesByMachine>>();

/** Runs a step's script once, with the secrets and saved values that it uses, and saves its own output if the plan says so. */
export async function runWithSavedOutputs(
  { savedOutput, text, usedOutputs = [], usedSecrets = [] }: RunbookStep,
  { name: machine, session }: { readonly name: string; readonly session: ShellSession },
  limits: StepLimits,
  run: RunContext,
): Promise<BlockResult> {
  const values = valuesByRun.get(run) ?? new Map<string, ValuesByMachine>();
  valuesByRun.set(run, values);
  const print = (line: string): void => limits.output(Buffer.from(`${line}\n`));
  const printError = (message: string): void => limits.printError(Buffer.from(`drillbook: ${message}\n`));

  let script = withSecrets(text, usedSecrets);
  for (const name of usedOutputs) {
    const value = valueFor(machine, values.get(name));
    if (value === undefined) {
      printError(`no earlier step has saved $${name} for this machine.`);
      return CANNOT_RUN;
    }
    script = script.replaceAll(`{{${name}}}`, value);
  }
  if (savedOutput === undefined) return session.run(script, limits);

  const owner = savedOutput.isPerMachine ? machine : EVERY_MACHINE;
  forgetEarlierValues(values, savedOutput, machine);

  const { result, selections, stdout } = await runCapturing(script, savedOutput, session, limits);
  if (result.status !== "ran" || result.exitCode !== 0) {
    // Some programs explain their failure on stdout.
    for (const line of linesOf(stdout)) print(mayHoldValue(line, selections) ? HIDDEN_OUTPUT : line);
    return result;
  }

  const unusable = [...selections].filter(([, { problem }]) => problem !== undefined);
  for (const [name, { problem }] of unusable) printError(`cannot save $${name}, because ${problem}`);
  if (unusable.length > 0) return FAILED;

  for (const [name, { candidates }] of selections) values.get(name)?.set(owner, candidates[0] ?? "");
  print(HIDDEN_OUTPUT);
  return result;
}

function valueFor(machine: string, values: ValuesByMachine | undefined): string | undefined {
  return values?.get(machine) ?? values?.get(EVERY_MACHINE);
}

function withSecrets(text: string, names: readonly string[]): string {
  let script = text;
  for (const name of names) script = script.replaceAll(`{{${name}}}`, process.env[name] ?? "");
  return script;
}

/** A step that fails must not leave an older value for the steps that would have got its own. */
function forgetEarlierValues(values: Map<string, ValuesByMachine>, saved: SavedOutput, machine: string): void {
  for (const { name } of saved.values) {
    const ofOtherMachines = [...(values.get(name) ?? [])].filter(([key]) => key !== machine && key !== EVERY_MACHINE);
    values.set(name, new Map(saved.isPerMachine ? ofOtherMachines : []));
  }
}

function mayHoldValue(line: string, selections: Capture["selections"]): boolean {
  const candidates = [...selections.values()].flatMap((selection) => selection.candidates);
  return PLAIN_WORD.test(line) || candidates.some((word) => PLAIN_WORD.test(word) && line.includes(word));
}

interface Capture {
  readonly result: BlockResult;
  readonly stdout: Buffer | undefined;
  /** By the name of the value. */
  readonly selections: ReadonlyMap<string, Selection>;
}

/** Holds stderr back until the values are known as secrets, since a warning or a trace may repeat them. */
async function runCapturing(
  script: string,
  { printScript, values }: SavedOutput,
  session: ShellSession,
  limits: Limits,
): Promise<Capture> {
  const stderr: Buffer[] = [];

  try {
    const result = await session.run(script, { ...limits, output: collectInto(stderr) });
    const stdout = result.status === "ran" ? await readStdout(printScript, session, limits) : undefined;
    const selections = new Map(values.map(({ name, pattern }) => [name, selectValue(stdout, pattern)]));

    const isSuccess = result.status === "ran" && result.exitCode === 0;
    for (const { candidates } of selections.values()) {
      const secrets = candidates.filter((candidate) => isSuccess || PLAIN_WORD.test(candidate));
      runSecrets.add(secrets.slice(0, MAX_SECRET_CANDIDATES));
    }
    return { result, selections, stdout };
  } finally {
    limits.output(Buffer.concat(stderr));
  }
}

async function readStdout(printScript: string, session: ShellSession, limits: Limits): Promise<Buffer | undefined> {
  const chunks: Buffer[] = [];
  await session.run(printScript, { ...limits, output: collectInto(chunks) });

  const encoded = ENCODED_OUTPUT.exec(Buffer.concat(chunks).toString())?.[1];
  return encoded === undefined ? undefined : Buffer.from(encoded, "hex");
}

/** The lines that are not blank, trimmed. */
function linesOf(stdout: Buffer | undefined): readonly string[] {
  const lines = stdout?.toString().split("\n") ?? [];
  return lines.map((line) => line.trim()).filter((line) => line !== "");
}

function collectInto(chunks: Buffer[]): (chunk: Uint8Array) => void {
  let bytes = 0;

  return (chunk) => {
    if (bytes < MAX_OUTPUT_BYTES) chunks.push(Buffer.from(chunk));
    bytes += chunk.byteLength;
  };
}

function selectValue(stdout: Buffer | undefined, pattern: string | undefined): Selection {
  if (stdout === undefined) return { candidates: [], problem: "the temporary file with its stdout could not be read." };
  return pattern === undefined ? selectLastLine(linesOf(stdout)) : selectMatch(stdout, pattern);
}

/** Sentences may come before the value, as with `kubeadm init phase upload-certs`. */
function selectLastLine(lines: readonly string[]): Selection {
  const value = lines.at(-1);
  if (value === undefined) return { candidates: [], problem: "the command printed nothing on stdout." };

  const candidates = [value];
  const fix = 'In the plan, pick the value with "saveOutput: { name, pattern }".';
  if (!PLAIN_WORD.test(value)) return { candidates, problem: `the last line on stdout ${NOT_A_WORD} ${fix}` };

  const wordCount = lines.filter((line) => PLAIN_WORD.test(line)).length;
  return wordCount > 1 ? { candidates, problem: `the command printed ${wordCount} values. ${fix}` } : { candidates };
}

function selectMatch(stdout: Buffer, pattern: string): Selection {
  const candidates = findMatches(pattern, stdout.toString());
  if (candidates === undefined) {
    return {
      candidates: [],
      problem: "the search for its pattern took too long. Avoid nested repetition, as in (a+)+.",
    };
  }

  // The part that was cut off may hold another match.
  if (stdout.length >= MAX_STDOUT_BYTES) {
    return { candidates, problem: "the command printed 64 KiB or more, which is too much to search for a pattern." };
  }
  if (candidates.length !== 1) {
    return { candidates, problem: `its pattern must match once on stdout, but matches ${candidates.length} times.` };
  }

  const isWord = candidates.every((candidate) => PLAIN_WORD.test(candidate));
  return isWord ? { candidates } : { candidates, problem: `the text that its pattern picks ${NOT_A_WORD}` };
}
