import { expect, test } from "vitest";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { entriesOf, type StepEntry } from "../../ledger/index.ts";
import { failureBehindExit } from "./failure-behind-exit.ts";

const STEP = entriesOf(healthyLedger(), "step")[0] ?? expect.unreachable();
const GUARD = { line: 5, lastLine: 5 };
const ERROR = { exitCode: 1, outputBytes: 9 };
const MESSAGE = { exitCode: 0, outputBytes: 9 };
const SILENT = { exitCode: 1, outputBytes: 0 };

interface Script {
  readonly what: string;
  /** The last one is the `exit`. */
  readonly steps: readonly Partial<StepEntry>[];
  readonly blamedLine?: number;
}

test.for<Script>([
  {
    what: "the failed condition, and not the message after it",
    steps: [
      { line: 5, ...ERROR },
      { line: 6, ...MESSAGE },
      { line: 7, exitGuard: GUARD },
    ],
    blamedLine: 5,
  },
  {
    what: "the command that failed inside the condition's function",
    steps: [
      { line: 5, ...SILENT },
      { line: 2, callers: [5], ...ERROR },
      { line: 7, exitGuard: GUARD },
    ],
    blamedLine: 2,
  },
  {
    what: "a negated condition, and not the message of die",
    steps: [
      { line: 5, ...MESSAGE },
      { line: 1, callers: [5], ...MESSAGE },
      { line: 2, callers: [5], exitGuard: { ...GUARD, isNegated: true } },
    ],
    blamedLine: 5,
  },
  {
    what: "no earlier error if the condition is a silent test",
    steps: [
      { line: 3, ...ERROR },
      { line: 5, ...SILENT },
      { line: 7, exitGuard: GUARD },
    ],
  },
  {
    what: "no condition that succeeded",
    steps: [
      { line: 5, ...MESSAGE },
      { line: 7, exitGuard: GUARD },
    ],
  },
  {
    what: "no earlier turn of a loop",
    steps: [
      { line: 5, ...MESSAGE },
      { line: 6, ...MESSAGE },
      { line: 5, exitGuard: { ...GUARD, isNegated: true } },
    ],
  },
])("blames $what", ({ blamedLine, steps }) => {
  const entries = steps.map((fields, number) => ({ ...STEP, number, ...fields }));

  expect(failureBehindExit(entries, entries.at(-1) ?? STEP)?.line).toBe(blamedLine);
});
