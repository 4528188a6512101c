/**
 * `npm run allure [-- FOLDER]`: generates an Allure report, with history from the previous one. Defaults to the newest run in reports/.
 * Exits with 3 on failure.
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
const results = folder === undefined ? newestFirst("reports/*/allure-results")[0] : join(folder, "allure-results");
if (results === undefined || !existsSync(results)) {
  const where = results ?? "reports/*/allure-results";
  fail(`there is no ${where}. Run a drill, or write the reports of a stored run again: npm run drill -- report FOLDER`);
}
const home = process.env["JAVA_HOME"];
const java = home === undefined ? "java" : join(home, "bin/java");
if (spawnSync(java, ["-version"]).status !== 0) {
  fail(
    `Allure needs Java, and ${java} does not run. Install it (Debian: apt-get install default-jre-headless) or set JAVA_HOME.`,
  );
}
const site = join(dirname(results), "allure-report");
// Allure reads history from a previous report passed after the results.
const earlier = newestFirst(join(dirname(dirname(results)), "*/allure-report")).filter((path) => path !== site);
// Disables Allure's analytics. The value must be exactly "true".
const env = { ...process.env, ALLURE_NO_ANALYTICS: "true" };
// --single-file makes a report that opens without a web server.
const args = ["generate", "--clean", "--single-file", "-o", site, results, ...earlier.slice(0, 1)];
const result = await $({ env, nothrow: true, preferLocal: true })`allure ${args}`;
if (result.exitCode !== 0) fail(result.text());
console.log(`Open ${pathToFileURL(join(site, "index.html")).href} in a browser.`);
