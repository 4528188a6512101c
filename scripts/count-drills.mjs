/**
 * Summarizes drill results for .ci/run: prints `passed failed skipped`, with details on stderr. Arguments: the results
 * folder (one suite or run), the CLI's exit code, and optionally the word `again`, which lists inconclusive drills for
 * a retry instead of counting them. A nonzero exit code without a failed drill counts as one failure.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";

const [folder, exitCode, retryMode] = process.argv.slice(2);
const names = readdirSync(folder);
const [subfolder, ...extraSubfolders] = names.length === 1 ? names : names.filter((name) => name.startsWith("suite-"));
if (subfolder === undefined || extraSubfolders.length > 0) throw new Error(`${folder} holds no single suite`);
const readJson = (file) => JSON.parse(readFileSync(join(folder, subfolder, file), "utf8"));
const drills = subfolder.startsWith("suite-")
  ? readJson("suite.json").drills
  : [{ ...readJson("result.json"), reasons: [], runs: [] }];

const warn = (line) => process.stderr.write(`${line}\n`);
const passedCount = drills.filter(({ outcome }) => outcome === "passed").length;
const skippedCount = drills.filter(({ outcome }) => outcome === "skipped").length;
for (const { drillId, outcome, reasons, runs } of drills) {
  if (outcome === "passed") continue;
  warn(`${drillId}: ${outcome}`);
  for (const line of [...reasons, ...runs.flatMap(({ messages, problems }) => [...messages, ...problems])])
    warn(`  ${line}`);
}

const drillsToRetry = retryMode === "again" ? drills.filter(({ outcome }) => outcome === "inconclusive") : [];
let failedCount = drills.length - passedCount - skippedCount - drillsToRetry.length;
if (failedCount + drillsToRetry.length === 0 && exitCode !== "0") {
  failedCount = 1;
  warn(`no drill failed, and yet the command ended with ${exitCode}`);
}
process.stdout.write(
  `${[passedCount, failedCount, skippedCount, ...drillsToRetry.map(({ drillId }) => drillId)].join(" ")}\n`,
);
