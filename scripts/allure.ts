/**
 * `npm run allure [-- FOLDER]`: generates an Allure report, with history from the previous report.
 * FOLDER defaults to the newest run in reports/. Exits with 3 on failure.
 */
import { spawnSync } from "node:child_process";
import { existsSync, globSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { $ } from "zx";

function fail(message: string): never {
  console.error(`allure: ${message}`);
  process.exit(3);
}
const newestFirst = (pattern: string): readonly string[] =>
  globSync(pattern).toSorted((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs);

const [, , folder] = process.argv;
const resultsDir = folder === undefined ? newestFirst("reports/*/allure-results")[0] : join(folder, "allure-results");
if (resultsDir === undefined || !existsSync(resultsDir)) {
  const searchedPath = resultsDir ?? "reports/*/allure-results";
  fail(
    `there is no ${searchedPath}. Run a drill, or write the reports of a stored run again: npm run drill -- report FOLDER`,
  );
}
const javaHome = process.env["JAVA_HOME"];
const java = javaHome === undefined ? "java" : join(javaHome, "bin/java");
if (spawnSync(java, ["-version"]).status !== 0) {
  fail(
    `Allure needs Java, and ${java} does not run. Install it (Debian: apt-get install default-jre-headless) or set JAVA_HOME.`,
  );
}
const reportDir = join(dirname(resultsDir), "allure-report");
// Allure takes its history from an earlier report, if that report's folder follows the results folder as an argument.
const earlierReports = newestFirst(join(dirname(dirname(resultsDir)), "*/allure-report")).filter(
  (path) => path !== reportDir,
);
// Disables Allure's analytics. The value must be exactly "true".
const env = { ...process.env, ALLURE_NO_ANALYTICS: "true" };
// --single-file makes a report that opens without a web server.
const args = ["generate", "--clean", "--single-file", "-o", reportDir, resultsDir, ...earlierReports.slice(0, 1)];
const result = await $({ env, nothrow: true, preferLocal: true })`allure ${args}`;
if (result.exitCode !== 0) fail(result.text());
console.log(`Open ${pathToFileURL(join(reportDir, "index.html")).href} in a browser.`);
