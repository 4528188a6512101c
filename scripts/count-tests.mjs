/**
 * Summarizes Vitest results for .ci/run: prints `passed failed skipped`, with details on stderr. Arguments: Vitest's JSON report and its
 * exit code. A test file that fails to load counts as one failure, as does a nonzero exit code without a failed test.
 */
import { readFileSync } from "node:fs";
import process from "node:process";

const [reportFile, exitCode] = process.argv.slice(2);
const { testResults } = JSON.parse(readFileSync(reportFile, "utf8"));

const tests = testResults.flatMap(({ assertionResults: results, message, name, status }) =>
  status === "failed" && results.every((test) => test.status !== "failed")
    ? [...results, { status, fullName: name, failureMessages: [message] }]
    : results,
);
for (const { failureMessages, fullName, status } of tests) {
  const [reason] = (failureMessages?.[0] ?? "no reason given").trim().split("\n");
  if (status === "failed") process.stderr.write(`failed: ${fullName}: ${reason}\n`);
  else if (status !== "passed") process.stderr.write(`not run (${status}): ${fullName}\n`);
}
const passed = tests.filter(({ status }) => status === "passed").length;
let failed = tests.filter(({ status }) => status === "failed").length;
const skipped = tests.length - passed - failed;
if (exitCode !== "0" && failed === 0) {
  failed = 1;
  process.stderr.write(`no test failed, and yet Vitest ended with ${exitCode}\n`);
}
// Fail if no tests were found.
if (passed + failed + skipped === 0) failed = 1;
process.stdout.write(`${passed} ${failed} ${skipped}\n`);
