import { expect, test } from "vitest";
import { scratchRun } from "../../../fixtures/helpers/machine/scratch-run.ts";
import { redact } from "../../core/index.ts";
import type { ShellSession } from "../../sandbox/machine/index.ts";
import type { SavedValue } from "../plan/plan-file.ts";
import type { RunbookStep } from "../plan/runbook-step.ts";
import { runWithSavedOutputs } from "./saved-outputs.ts";

const savingStep = (values: readonly SavedValue[] = [{ name: "TOKEN" }], isPerMachine = false): RunbookStep =>
  ({ text: "create-token", savedOutput: { values, isPerMachine, printScript: "print" } }) as RunbookStep;
const USING_STEP = { text: "join {{TOKEN}}", usedOutputs: ["TOKEN"] as readonly string[] } as RunbookStep;

interface Turn {
  readonly step: RunbookStep;
  readonly on?: string;
  readonly stdout?: string;
}

/** Returns the commands that reached the shells. */
async function commandsOf(turns: readonly Turn[]): Promise<readonly string[]> {
  await using scratch = scratchRun();
  const commands: string[] = [];
  const limits = { signal: scratch.run.signal, timeoutMs: 1000, output: () => {}, printError: () => {} };

  for (const { on = "n1", stdout = "", step } of turns) {
    const run: ShellSession["run"] = async (script, { output }) => {
      if (script === "print") output(Buffer.from(`drillbook-saved-output:${Buffer.from(stdout).toString("hex")}\n`));
      else commands.push(script);

      return { status: "ran", exitCode: 0 };
    };
    await runWithSavedOutputs(step, { name: on, session: { run } as ShellSession }, limits, scratch.run);
  }
  return commands;
}

/** Runs a step that prints `stdout`, and then one on another machine that uses its value. */
async function commandsAfter(stdout: string, values?: readonly SavedValue[]): Promise<readonly string[]> {
  return commandsOf([
    { step: savingStep(values), stdout },
    { step: USING_STEP, on: "n2" },
  ]);
}

const TWO_VALUES = [
  { name: "HASH", pattern: "hash=(\\S+)" },
  { name: "TOKEN", pattern: "token=(\\S+)" },
];

test("saves several values from one output, and keeps each secret", async () => {
  expect(await commandsAfter("token=first7value hash=second7value", TWO_VALUES)).toContain("join first7value");
  expect(redact("first7value second7value")).not.toContain("7value");
});

test("saves none of several values if one is missing", async () => {
  expect(await commandsAfter("token=x9.k2q", TWO_VALUES)).toEqual(["create-token"]);
});

test("gives each machine its own value, and none to a machine that saved nothing", async () => {
  const shared = { step: savingStep(), stdout: "old" };
  const saves = ["n1", "n2"].map((on) => ({ step: savingStep(undefined, true), on, stdout: `of-${on}` }));
  const uses = ["n1", "n2", "n3"].map((on) => ({ step: USING_STEP, on }));

  const commands = await commandsOf([shared, ...saves, ...uses]);

  expect(commands.slice(3)).toEqual(["join of-n1", "join of-n2"]);
});

test("saves the last line if only sentences come before it", async () => {
  expect(await commandsAfter("Using this token:\nx9.k2q\n\n")).toEqual(["create-token", "join x9.k2q"]);
});

test.for([
  { output: "nothing", stdout: "\n" },
  { output: "two values", stdout: "w8.j1p\nx9.k2q\n" },
  { output: "a sentence after the value", stdout: "x9.k2q\nThe token was created.\n" },
])("saves no value if the command prints $output", async ({ stdout }) => {
  expect(await commandsAfter(stdout)).toEqual(["create-token"]);
});
