import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { listDependencies, resolvePlan, workstationFolderOf, type RunbookSource, type RunEnv } from "../index.ts";

const ENV: RunEnv = {
  nodes: ["n1"],
  members: ["n1"],
  roles: { preparation: [], recovery: [] },
  repositoryPath: "/srv/repo",
  trackedPaths: ["top.sh", "ops/kv/bin/tool"],
};

function sourceWith(workingDirectory: string, command = "bin/tool", on = "workstation"): RunbookSource {
  return sourceOf(`\`\`\`sh\n${command}\n\`\`\``, { workingDirectory, steps: [{ block: command, on }] });
}

test("starts the workstation's commands in the working directory", () => {
  const source = sourceWith("ops/kv");

  expect(workstationFolderOf(source, ENV)).toBe("/srv/repo/ops/kv");
  expect(resolvePlan(source, ENV).plannedCommands).toMatchObject([{ entry: { workingDirectory: "ops/kv" } }]);
});

test.for([
  { command: "bin/tool", isMissing: false },
  { command: "../../top.sh", isMissing: false },
  { command: "/srv/repo/top.sh", isMissing: false },
  { command: "./top.sh", isMissing: true },
])("looks for $command from the working directory", ({ command, isMissing }) => {
  const { snippets } = resolvePlan(sourceWith("ops/kv", command), ENV);

  expect(listDependencies(snippets, ENV, {}).length > 0).toBe(isMissing);
});

test.for([
  { directory: "./ops/", on: "workstation", rules: [] },
  { directory: ".", on: "workstation", rules: [] },
  { directory: "ops/k", on: "workstation", rules: ["unknown-directory"] },
  { directory: "top.sh", on: "workstation", rules: ["unknown-directory"] },
  { directory: "ops", on: "n1", rules: ["unused-directory"] },
])("gives $directory on $on the questions $rules", ({ directory, on, rules }) => {
  expect(resolvePlan(sourceWith(directory, "sync", on), ENV).questions.map(({ rule }) => rule)).toEqual(rules);
});

test.for(["/srv", "~/ops", "ops/../.."])("refuses %s, which is outside the repository", (directory) => {
  expect(() => sourceWith(directory)).toThrow("workingDirectory: expected a directory of your repository");
});
