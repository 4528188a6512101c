import { expect, test } from "vitest";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { judge, type Cause } from "../judge/index.ts";
import { entriesOf, type StepEntry } from "../../ledger/index.ts";
import { frameOf } from "./frame.ts";

const healthy = healthyLedger();
const result = judge(healthy);

/** Drillbook does not record the commands of a file that the script sources. */
function callOfSourcedFunction(caller: number, exitCode: number): StepEntry {
  const { command: _command, ...step } = entriesOf(healthy, "step")[0] as StepEntry;
  const id = `A command (in remote, from line ${caller})`;
  return { ...step, id, file: "lib.sh", line: 3, callers: [caller], exitCode };
}

test("names the call that failed, not the first call of the same function", () => {
  const step = callOfSourcedFunction(20, 1);
  const ledger = { ...healthy, entries: [callOfSourcedFunction(10, 0), step] };

  const frame = frameOf(ledger, result, {
    step,
    at: "lib.sh:3",
    output: "",
    location: { file: "lib.sh", line: 3 },
  }).join("\n");

  expect(frame).toContain("(called at line 20)");
  expect(frame).not.toContain("line 10");
});

test("keeps line numbers apart when a cause spans two files", () => {
  const places = [
    { file: "a.sh", line: 2 },
    { file: "b.sh", line: 5 },
    { file: "b.sh", line: 6 },
  ];
  const cause = { action: "deleted the data.", places } as Partial<Cause> as Cause;

  const frame = frameOf(healthy, { ...result, causes: [cause] }, null);

  expect(frame.filter((line) => line.includes("^"))).toEqual([
    "  | ^ deleted the data",
    "  | ^ lines 5 and 6 deleted the data",
  ]);
});
