import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

const FOLDER = join(import.meta.dirname, "../../../.devcontainer");

test("has every file in the dev container's context that its stages copy", () => {
  const { build } = JSON.parse(readFileSync(join(FOLDER, "devcontainer.json"), "utf8"));
  const stages = readFileSync(join(FOLDER, build.dockerfile), "utf8").split(/^FROM /m);
  const targetIndex = stages.findIndex((stage) => stage.split("\n")[0]?.endsWith(` AS ${build.target}`));
  const instructions = stages.slice(0, targetIndex + 1).join("");

  const sources = [...instructions.matchAll(/^(?:COPY|ADD) (?!--from)(\S+)/gm)].map(([, source = ""]) => source);

  expect(targetIndex).toBeGreaterThan(0);
  expect(sources.filter((source) => !existsSync(join(FOLDER, build.context ?? ".", source)))).toEqual([]);
});
