/** Passes a value that one step prints to later steps (`saveOutput`). */
import { runSecrets, type RunContext } from "../../core/index.ts";
import type { BlockResult, ShellSession } from "../../sandbox/machine/index.ts";
import type { RunbookStep } from "../runbook.ts";
import { MAX_OUTPUT_BYTES } from "./step-output.ts";

type Limits = Parameters<ShellSession["run"]>[1];
/** The lines of a step's stdout that are not blank, trimmed. Undefined if they could not be read. */
type Lines = readonly string[] | undefined;

/**
 * A word that means the same to every shell, inside and outside of quotes and here-documents. Quoting cannot make other
 * text safe, because nobody knows how many shells will parse it: `ssh`, `su -c` and any wrapper each add one.
 */
const PLAIN_WORD = /^[\w.:/+=@%,-]{1,8192}$/;
/** The line that plan/print-saved-output.sh prints. */
const ENCODED_OUTPUT = /^drillbook-saved-output:([\da-f]*)\r?$/m;
const HIDDEN_OUTPUT = "[secret left out: saved output]";

/** Like a missing variable, a missing value stops the runbook even at a step that may fail. */
const CANNOT_RUN: BlockResult = { status: "ran", exitCode: 127 };
const FAILED: BlockResult = { status: "ran", exitCode: 1 };

/** The values outlive the shells, so that the recovery can use what a step printed before the fault. */
const valuesByRun = new WeakMap<RunContext, Map<string, string>>();

/** Runs a step's script once, with the saved values that it uses, and saves its own output if the plan says so. */
export async function runWithSavedOutputs(
  { savedOutput, text, usedOutputs = [] }: RunbookStep,
  session: ShellSession,
  limits: Limits,
  run: RunContext,
): Promise<BlockResult> {
  const values = valuesByRun.get(run) ?? new Map<string, string>();
  valuesByRun.set(run, values);
  const print = (line: string): void => limits.output(Buffer.from(`${line}\n`));

  let script = text;
  for (const name of usedOutputs) {
    const value = values.get(name);
    if (value === undefined) {
      print(`drillbook: no earlier step has saved $${name}.`);
      return CANNOT_RUN;
    }
    script = script.replaceAll(`{{${name}}}`, value);
  }
  if (savedOutput === undefined) return session.run(script, limits);

  const { name, printScript } = savedOutput;
  values.delete(name);

  const { lines, result } = await runCapturing(script, printScript, session, limits);
  if (result.status !== "ran" || result.exitCode !== 0) {
    // Some programs explain their failure on stdout.
    for (const line of lines ?? []) print(PLAIN_WORD.test(line) ? HIDDEN_OUTPUT : line);
    return result;
  }

  const problem = describeProblem(lines);
  if (problem !== undefined) {
    print(`drillbook: cannot save $${name}, because ${problem}`);
    return FAILED;
  }

  values.set(name, lines?.at(-1) ?? "");
  print(HIDDEN_OUTPUT);
  return result;
}

/** Holds stderr back until the value is known as a secret, since a warning or a trace may repeat it. */
async function runCapturing(
  script: string,
  printScript: string,
  session: ShellSession,
  limits: Limits,
): Promise<{ readonly lines: Lines; readonly result: BlockResult }> {
  const stderr: Buffer[] = [];

  try {
    const result = await session.run(script, { ...limits, output: collectInto(stderr) });
    if (result.status !== "ran") return { lines: undefined, result };

    const lines = await readLines(printScript, session, limits);
    const isSuccess = result.exitCode === 0;
    const lastLine = lines?.at(-1);
    if (lastLine !== undefined && (isSuccess || PLAIN_WORD.test(lastLine))) runSecrets.add([lastLine]);
    return { lines, result };
  } finally {
    limits.output(Buffer.concat(stderr));
  }
}

async function readLines(printScript: string, session: ShellSession, limits: Limits): Promise<Lines> {
  const chunks: Buffer[] = [];
  await session.run(printScript, { ...limits, output: collectInto(chunks) });

  const encoded = ENCODED_OUTPUT.exec(Buffer.concat(chunks).toString())?.[1];
  if (encoded === undefined) return undefined;

  const lines = Buffer.from(encoded, "hex").toString().split("\n");
  return lines.map((line) => line.trim()).filter((line) => line !== "");
}

function collectInto(chunks: Buffer[]): (chunk: Uint8Array) => void {
  let bytes = 0;

  return (chunk) => {
    if (bytes < MAX_OUTPUT_BYTES) chunks.push(Buffer.from(chunk));
    bytes += chunk.byteLength;
  };
}

/** The value is the last line. Sentences may come before it, as with `kubeadm init phase upload-certs`. */
function describeProblem(lines: Lines): string | undefined {
  if (lines === undefined) return "the temporary file with its stdout could not be read.";

  const value = lines.at(-1);
  if (value === undefined) return "the command printed nothing on stdout.";

  const fix = 'In the plan, set "run" to a command that prints only the value.';
  if (!PLAIN_WORD.test(value)) {
    return `the last line on stdout is not one word of letters, digits and _.:/+=@%,-. ${fix}`;
  }

  const candidates = lines.filter((line) => PLAIN_WORD.test(line));
  return candidates.length > 1 ? `the command printed ${candidates.length} values. ${fix}` : undefined;
}
