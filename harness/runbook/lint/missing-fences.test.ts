import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { pageOf, resolvePlan } from "../index.ts";
import { hintAtMissingFences } from "./index.ts";

const UNFENCED = "Notes\n\n# Stop it\nsystemctl stop etcd\n";

test.for([
  { what: "commands below headings", text: UNFENCED, plan: null, lines: [4] },
  { what: "only prose", text: "Call the team.\n", plan: null, lines: [1] },
  { what: "a code block", text: `${UNFENCED}\n    ./start\n`, plan: null, lines: [] },
  { what: "a step in its plan", text: UNFENCED, plan: "steps: [{ text: stop etcd, on: n1, run: ls }]", lines: [] },
])("hints at the lines $lines of a page with $what", ({ lines, plan, text }) => {
  const source = sourceOf(text, plan);

  const hints = hintAtMissingFences(source, pageOf(source), resolvePlan(source, null).plannedCommands);

  expect(hints.map(({ line }) => line)).toEqual(lines);
});
