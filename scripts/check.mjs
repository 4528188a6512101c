/** Runs all checks, even after one fails. Options are passed to Vitest, but a lone `--static` skips the unit tests. */
import { spawnSync } from "node:child_process";
import { dirname, join } from "node:path";
import process from "node:process";

const root = dirname(import.meta.dirname);
const binPath = (name) => join(root, "node_modules", ".bin", name);

const options = process.argv.slice(2);
const withoutTests = options.length === 1 && options[0] === "--static";

/** Each check's name, command and arguments. */
const checks = [
  ["format", binPath("oxfmt"), ["--check"]],
  ["lint and import boundaries", binPath("oxlint"), []],
  ["types", binPath("tsc"), ["-p", "."]],
  ["dead code and unused packages", binPath("knip"), []],
  ["size", process.execPath, ["scripts/lint/budget.mjs"]],
  ...(withoutTests ? [] : [["unit tests", binPath("vitest"), ["run", "--project", "unit", ...options]]]),
];

const failedChecks = [];
for (const [name, command, args] of checks) {
  process.stdout.write(`\n--- ${name}\n`);
  const startedMs = performance.now();
  const { status, error } = spawnSync(command, args, { cwd: root, stdio: ["ignore", "inherit", "inherit"] });
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
  if (status !== 0) failedChecks.push(name);
  const result = status === 0 ? `good (${seconds} s)` : `FAILED (${error?.message ?? `exit ${status}`})`;
  process.stdout.write(`--- ${name}: ${result}\n`);
}
process.stdout.write(failedChecks.length === 0 ? "\ncheck: good\n" : `\ncheck: FAILED: ${failedChecks.join("; ")}\n`);
process.exitCode = failedChecks.length === 0 ? 0 : 1;
