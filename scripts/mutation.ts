/** Plants bugs with StrykerJS in the code that decides an outcome, and lists those that its tests miss. */
import { existsSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { execa } from "execa";
import { TARGETS, testsOf } from "./mutation/targets.ts";

const USAGE = "Usage: npm run mutation -- [FILE[:FIRST_LINE-LAST_LINE]...]";
const PACKAGE = "scripts/mutation";

const run = execa({ cwd: dirname(import.meta.dirname), stdio: "inherit" });
const fileOf = (target: string): string => normalize(target.replace(/:\d+-\d+$/, ""));

const args = process.argv.slice(2);
const targets = args.length > 0 ? args : TARGETS;

for (const file of targets.map(fileOf)) {
  const tests = testsOf(file);
  if (tests.length > 0 && [file, ...tests].every(existsSync)) continue;

  console.error(`Cannot find ${file}, or its tests: beside it, or as listed in ${PACKAGE}/targets.ts.\n${USAGE}`);
  process.exit(2);
}

await run("npm", ["ci", "--prefix", PACKAGE, "--no-audit", "--no-fund", "--loglevel=error"]);

// Each file has its own run, because a mutant that runs while a test file loads is tried with every test.
for (const target of targets) {
  const stryker = [join(PACKAGE, "node_modules/.bin/stryker"), "run", join(PACKAGE, "stryker.config.json")];
  await run(process.execPath, [...stryker, "--mutate", target], { env: { MUTATED_FILE: fileOf(target) } });
}
