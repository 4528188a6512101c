import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { buildPlan } from "./plan.ts";
import { writtenCommandsOf } from "./written-commands.ts";

test.for([
  { language: "text", text: "8e9e05c52164694d, started, n1", expected: [] },
  { language: "sql", text: "VACUUM; -- started", expected: ["skipped"] },
  { language: "text", text: "systemctl start etcd # started", expected: ["skipped"] },
])("counts $expected for the skipped $language block $text", ({ expected, language, text }) => {
  const source = sourceOf(`~~~${language}\n${text}\n~~~\n`, { steps: [{ block: "started", skip: "not needed" }] });
  const { plannedCommands } = buildPlan(source);

  expect(plannedCommands).toMatchObject([{ how: "skipped" }]);
  expect(writtenCommandsOf(plannedCommands).map(({ how }) => how)).toEqual(expected);
});
