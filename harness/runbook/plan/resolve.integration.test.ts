import { globSync } from "node:fs";
import { join } from "node:path";
import fc from "fast-check";
import { expect, test } from "vitest";
import { readSource, resolvePlan } from "../index.ts";

const SCENARIOS = join(import.meta.dirname, "../../../scenarios");
const BUILT_IN_RUNBOOKS = globSync("**/runbook.plan.yaml", { cwd: SCENARIOS }).map((file) =>
  readSource(join(SCENARIOS, file), String),
);

test("notices any inserted, deleted or reworded line in the built-in runbooks", { timeout: 120_000 }, () => {
  const newLine = fc.constantFrom(
    "Delete the data.",
    "rm -rf /a",
    "# wipe it",
    "## More",
    "- `rm a`",
    "<!-- a -->",
    "删除",
    "```",
    "!!! warning",
  );
  const commandsIn = ({ plannedCommands }: ReturnType<typeof resolvePlan>): string[] =>
    plannedCommands.map(({ command, on }) => `${on}: ${command}`);

  fc.assert(
    fc.property(
      fc.constantFrom(...BUILT_IN_RUNBOOKS),
      fc.nat(),
      fc.constantFrom("insert", "delete", "reword"),
      newLine,
      (source, pick, change, line) => {
        const lines = source.text.split("\n");
        const index = pick % lines.length;
        const old = lines[index] ?? "";
        fc.pre(change === "insert" || old.trim() !== "");

        const replacement = { insert: [line, old], delete: [], reword: [`${old} not`] }[change];
        const after = resolvePlan({ ...source, text: lines.toSpliced(index, 1, ...replacement).join("\n") }, null);
        if (after.questions.length + after.unreviewed.length === 0) {
          expect(commandsIn(after)).not.toEqual(commandsIn(resolvePlan(source, null)));
        }
      },
    ),
    { numRuns: 200 },
  );
});
