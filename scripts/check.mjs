/** Runs all checks, even after one fails. Options are passed to Vitest, but a lone `--static` skips the unit tests. */
import { dirname, join } from "node:path";
import process from "node:process";
import { execa } from "execa";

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
  ...(withoutTests ? [] : [["unit tests", binPath("vitest"), ["run", "--project", "unit", ...options]]]),
];

const failedChecks = [];
for (const [name, command, args] of checks) {
  process.stdout.write(`\n--- ${name}\n`);
  const startedMs = performance.now();
  const { failed, exitCode, code } = await execa(command, args, {
    cwd: root,
    stdio: ["ignore", "inherit", "inherit"],
    reject: false,
  });
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
  if (failed) failedChecks.push(name);
  const result = failed ? `FAILED (${code ?? `exit ${exitCode}`})` : `good (${seconds} s)`;
  process.stdout.write(`--- ${name}: ${result}\n`);
}
process.stdout.write(failedChecks.length === 0 ? "\ncheck: good\n" : `\ncheck: FAILED: ${failedChecks.join("; ")}\n`);
process.exitCode = failedChecks.length === 0 ? 0 : 1;
