import { expect, test } from "vitest";
import { scratchRun } from "../../../fixtures/machine/scratch-run.ts";
import type { ShellSession } from "../../sandbox/machine/index.ts";
import type { RunbookStep } from "../runbook.ts";
import { runWithSavedOutputs } from "./saved-outputs.ts";

const SAVING_STEP = { text: "create-token", savedOutput: { name: "TOKEN", printScript: "print" } } as RunbookStep;
const USING_STEP = { text: "join {{TOKEN}}", usedOutputs: ["TOKEN"] as readonly string[] } as RunbookStep;

/** Runs a step that prints `stdout`, and then one that uses its value. Returns the commands that reached the shell. */
async function commandsAfter(stdout: string): Promise<readonly string[]> {
  await using scratch = scratchRun();
  const commands: string[] = [];

  const run: ShellSession["run"] = async (script, { output }) => {
    if (script === "print") output(Buffer.from(`drillbook-saved-output:${Buffer.from(stdout).toString("hex")}\n`));
    else commands.push(script);

    return { status: "ran", exitCode: 0 };
  };
  const limits = { signal: scratch.run.signal, timeoutMs: 1000, output: () => {}, printError: () => {} };

  for (const step of [SAVING_STEP, USING_STEP]) {
    await runWithSavedOutputs(step, { run } as ShellSession, limits, scratch.run);
  }
  return commands;
}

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
