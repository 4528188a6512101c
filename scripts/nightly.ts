/**
 * `npm run nightly` runs one case of each scenario with a new seed, and the slow tests, the stalest slice first. For a
 * release candidate, it runs every case. It updates nightly/last-runs.json after each job. `npm run test:drills` runs a
 * fixed set of drills and slow tests, for CI.
 *
 * Both test a copy of HEAD, so that you can edit meanwhile. The drills run from the packed package, as they do for users.
 * The exit codes are those of `drillbook run`.
 */
import { randomInt } from "node:crypto";
import { existsSync, globSync, mkdirSync, mkdtempDisposableSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { execa, ExecaError } from "execa";
import { STARTER_DRILLS } from "../harness/runner/load/catalogue.ts";
import picomatch from "picomatch";
import type { JsonTestResults } from "vitest/node";
import { tryOr, unknownName } from "../harness/core/index.ts";
import { parseSuite } from "../harness/analysis/judge/index.ts";
import { isImageSet, requireEngine } from "../harness/runner/install.ts";
import { isRegistryReachable } from "./build-imitations/registry.ts";
import { engineStatus, PRIVATE_DOCKER_HOST, privateEngineVariables } from "./docker-engine/private.ts";
import {
  imageNamesOf,
  onKubernetes,
  rowsOfNight,
  slicesFor,
  slicesOf,
  type Job,
  type ListedCase,
  type Slice,
} from "./nightly/slices.ts";
import { formatTable, parseTable, stalestFirst, type Table } from "./nightly/table.ts";
import { exitCodeOfNight, resultOfDrill, tallyOf, withResult, type Result } from "./nightly/results.ts";
import { parseScriptOptions } from "./script-options.ts";

const USAGE = `Usage: npm run nightly -- [--only '3,deckhouse-*'] [--slices N] [--seed N] [--kubernetes VERSION] [--candidate COMMIT] [--allow-skips] [--list [--json]]
  --only         names or patterns of slices and cases; '**' is all (default: today's case of each scenario, and the tests)
  --slices       stop after this many
  --seed         repeat a run (default: a new seed for each slice)
  --kubernetes   run the cases on kind with this version
  --candidate    run every case on this release candidate, and leave out what has run on it
  --allow-skips  do not exit with 4 for what this computer cannot run
  --list         print the slices, the stalest first
  --json         list only their names, as one line of JSON`;

const DEFAULTS = { only: "", slices: "", seed: "", kubernetes: "", candidate: "" };
const options = parseScriptOptions(USAGE, DEFAULTS, ["allow-skips", "list", "json", "ci"]);
if (!/^\d*$/.test(options.slices + options.seed)) exitWithUsage("--slices and --seed take a number.");

const ROOT = dirname(import.meta.dirname);
const TABLE_FILE = "scripts/nightly/last-runs.json";
const REPORTS_DIR = join(ROOT, "reports/nightly");

/** CI runs `KIND_DRILL` unless a drill on kind has passed with these files as they are. */
const KUBERNETES_CODE = [
  "harness/platforms/kind",
  "harness/platforms/hosted",
  "harness/platforms/druid",
  "harness/platforms/hypershift",
  "harness/sandbox/cluster",
  "harness/sandbox/store/kubernetes",
  "harness/drill/observe/kubernetes",
  "harness/sandbox/machine/kind",
  "harness/sandbox/machine/containers",
  "harness/sandbox/programs/docker.ts",
  "harness/sandbox/programs/images",
  "harness/sandbox/programs/kind-*.ts",
  "scripts/build-imitations*",
  "scripts/docker-engine",
  ":!*.test.ts",
];

/** The quickest slow tests. On two cores, each takes under a minute, and together they take about six. */
const SLOW_TESTS_IN_CI = [
  "harness/cli/init/first-run.slow.test.ts",
  "harness/cli/inspect-backup.slow.test.ts",
  "harness/drill/fault/arm-fault.slow.test.ts",
  "harness/drill/fault/catalogue/machines/fill-disk.slow.test.ts",
  "harness/drill/observe/data/generated-data.slow.test.ts",
  "harness/drill/observe/machines/left-running.slow.test.ts",
  "harness/drill/observe/machines/probes.slow.test.ts",
  "harness/drill/phases/missing-dependencies.slow.test.ts",
  "harness/runbook/execute/hard-steps.slow.test.ts",
  "harness/sandbox/data-files/dqlite.slow.test.ts",
  "harness/sandbox/data-files/dqlite-damage.slow.test.ts",
  "harness/sandbox/data-files/etcd.slow.test.ts",
  "harness/sandbox/data-files/etcd/damage.slow.test.ts",
  "harness/sandbox/data-files/trial-restore.slow.test.ts",
  "harness/sandbox/site/capture/runbook.slow.test.ts",
  "harness/sandbox/store/dqlite/dqlite.slow.test.ts",
];

/** It takes under three minutes, including the install. */
const INSTALLER_DRILL = "etcd-own-installer";

const KIND_DRILL = "deckhouse-quota-full";
/** CI must not pay for a build of Kubernetes. conda-forge has this version, and the nightly run has the default. */
const KUBERNETES_IN_CI = "1.34";

// Ctrl-C also reaches the running job, which then cleans up. Wait for it, and start no other.
let isInterrupted = false;
const termination = new AbortController();
process.on("SIGINT", () => {
  isInterrupted = true;
});

for (const signal of ["SIGTERM", "SIGHUP"]) {
  process.on(signal, () => {
    isInterrupted = true;
    termination.abort();
  });
}

/** execa's options for a child that gets our SIGTERM, and as much time as it needs to clean up. */
const FORWARD_TERMINATION = { cancelSignal: termination.signal, forceKillAfterDelay: false } as const;

const git = async (...args: readonly string[]): Promise<string> => (await execa("git", args, { cwd: ROOT })).stdout;
const testsCandidate = options.candidate !== "";
const revision = testsCandidate ? options.candidate : "HEAD";
const commit = await git("rev-parse", "--short=8", `${revision}^{commit}`).catch(() =>
  exitWithUsage(`${revision} is not a commit of this repository.`),
);

const namedCandidate = readTable().candidate?.commit;
if (testsCandidate && namedCandidate !== commit) {
  exitWithUsage(`${TABLE_FILE} names the candidate ${namedCandidate}. To start a new release, delete its "candidate".`);
}

using scratch = mkdtempDisposableSync(join(tmpdir(), "drillbook-nightly-"));
const checkout = join(scratch.path, "checkout");
const project = join(scratch.path, "project");
const cli = join(project, "node_modules/drillbook/harness/cli/drillbook.js");
await using cleanup = new AsyncDisposableStack();
process.exitCode = await main().catch((error: unknown) => {
  if (isInterrupted) return 130;
  throw error;
});

async function main(): Promise<number> {
  await installCommit();

  const listing = await execa(process.execPath, [cli, "list", "--json"], { cwd: project });
  const cases = JSON.parse(listing.stdout) as ListedCase[];
  const testFiles = (name: string): string[] =>
    globSync(`{harness,scenarios,fixtures,scripts}/**/*.${name}.test.ts`, { cwd: checkout });
  const allSlices = slicesOf(cases, testFiles, (file) => readFileSync(join(checkout, file), "utf8"));

  const slices = options.ci ? await slicesForCi(allSlices, cases) : selectedSlices(allSlices, cases);
  if (slices.length === 0) return 2;

  if (options.list) {
    printSlices(slices);
    return 0;
  }

  const results: Result[] = [];
  for (const slice of slices) {
    if (isInterrupted) break;

    const seed = options.seed || String(randomInt(2 ** 32));
    const flags = ["--only", slice.name, "--seed", seed, ...kubernetesFlag(slice)];
    console.log(`\n=== Slice ${slice.name} at ${commit}. To repeat it: npm run nightly -- ${flags.join(" ")}`);
    results.push(...(await runSlice(slice, seed, allSlices)));
  }

  if (!isInterrupted && existsSync(REPORTS_DIR)) await node([cli, "history", "--out", REPORTS_DIR], ROOT);
  return summarize(results);
}

function readTable(): Table {
  const table = parseTable(readFileSync(join(ROOT, TABLE_FILE), "utf8"));
  return testsCandidate ? { candidate: { commit, outcomes: new Map() }, ...table } : table;
}

function printSlices(slices: readonly Slice[]): void {
  if (options.json) {
    console.log(JSON.stringify(slices.map(({ name }) => name)));
    return;
  }

  for (const { name, rows } of slices) console.log(`${name}: ${rows.join(" ")}`);
}

/** Runs the slice's jobs, and updates the table after each. */
async function runSlice(slice: Slice, seed: string, allSlices: readonly Slice[]): Promise<readonly Result[]> {
  const results: Result[] = [];
  const unmetPrerequisite = await prepare(slice);

  for (const job of unmetPrerequisite === null ? slice.jobs : []) {
    if (isInterrupted) break;
    const jobResults = job.kind === "drills" ? await runDrills(job, seed) : await runTests(job.file, seed);
    results.push(...jobResults);
    record(jobResults, allSlices);
  }

  if (isInterrupted) return results;

  // Neither an obstacle nor a job that died may leave an old pass in the table.
  const reason: Omit<Result, "row"> = unmetPrerequisite ?? { outcome: "broken", note: "its job left no result" };
  const rowsWithoutResult = slice.rows.filter((row) => !results.some((result) => result.row === row));
  const missingResults = rowsWithoutResult.map((row) => ({ row, ...reason }));
  record(missingResults, allSlices);

  return [...results, ...missingResults];
}

/** Copies the commit to `checkout`, packs it, and installs the package in `project`. */
async function installCommit(): Promise<void> {
  if ((await git("status", "--porcelain", "--", ".", ":!docs", `:!${TABLE_FILE}`)) !== "") {
    console.log(`Uncommitted changes are not tested.`);
  }

  console.log(`Packing ${commit}`);
  await git("-c", "advice.detachedHead=false", "clone", "--quiet", "--shared", ".", checkout);
  await git("-C", checkout, "checkout", "--quiet", "--detach", commit);

  // Setup installs the packages anew if they cannot be linked, or if they differ from the commit's.
  await execa("cp", ["-al", join(ROOT, "node_modules"), checkout], { reject: false });
  rmSync(join(checkout, "node_modules/.drillbook-setup"), { force: true });
  await execa("npm", ["run", "--silent", "build"], { cwd: checkout });

  mkdirSync(project);
  const { stdout: tarball } = await execa("npm", ["pack", "--silent", join(checkout, "dist")], { cwd: project });
  await execa("npm", ["install", "--silent", "--offline", "--prefix", ".", `./${tarball}`], { cwd: project });
}

/** Returns the rows that the options ask for. Prints an error and returns undefined if `--only` has an unknown name. */
function requestedRows(slices: readonly Slice[], cases: readonly ListedCase[]): readonly string[] | undefined {
  if (options.only === "") {
    return testsCandidate ? slices.flatMap(({ rows }) => rows) : rowsOfNight(slices, cases, new Date());
  }

  const patterns = options.only.split(",");
  const names = [...new Set(slices.flatMap(({ name, rows }) => [name, ...rows]))];

  const unmatched = patterns.find((pattern) => !names.some((name) => picomatch.isMatch(name, pattern)));
  if (unmatched !== undefined) {
    console.error(`--only: ${unknownName("slice", unmatched, names)}`);
    return undefined;
  }

  const isNamed = picomatch(patterns);
  return slices.flatMap(({ name, rows }) => rows.filter((row) => isNamed(name) || isNamed(row)));
}

function selectedSlices(slices: readonly Slice[], cases: readonly ListedCase[]): readonly Slice[] {
  const rows = requestedRows(slices, cases);
  if (rows === undefined) return [];

  const done = testsCandidate ? readTable().candidate?.outcomes : undefined;
  const openRows = rows.filter((row) => done?.has(row) !== true);
  if (openRows.length === 0) console.error(`All of these have run on the candidate. See ${TABLE_FILE}.`);

  const selected = slicesFor(openRows, slices, cases);
  const limit = options.slices === "" ? Infinity : Number(options.slices);
  const stalest = stalestFirst(selected, readTable()).slice(0, limit);
  return options.kubernetes === "" ? stalest : stalest.map((slice) => onKubernetes(slice, options.kubernetes));
}

/** The fixed set of drills and slow tests, and a drill on kind if its code has changed. */
async function slicesForCi(slices: readonly Slice[], cases: readonly ListedCase[]): Promise<readonly Slice[]> {
  const names = [...Object.values(STARTER_DRILLS), INSTALLER_DRILL];

  const testedCommit = await findCommitWithSameKindCode(slices);
  if (testedCommit === undefined) names.push(KIND_DRILL);
  else console.log(`Skipped: a drill on kind. Its code has not changed since it passed at ${testedCommit}.`);

  console.log(
    `Skipped: all slow tests but the ${SLOW_TESTS_IN_CI.length} quickest, and all drills but ${names.join(", ")}. \`npm run nightly\` runs them; see ${TABLE_FILE}.`,
  );

  const rows = [...names, ...SLOW_TESTS_IN_CI];
  return slicesFor(rows, slices, cases).map((slice) => onKubernetes(slice, KUBERNETES_IN_CI));
}

/** Finds a commit that passed on kind with today's code. The latest pass may be on an older one, such as a candidate. */
async function findCommitWithSameKindCode(slices: readonly Slice[]): Promise<string | undefined> {
  const table = readTable();
  const kindRuns = slices.flatMap(({ name, needs }) => (needs === "kind" ? (table.runs.get(name) ?? []) : []));
  const passes = kindRuns.filter(({ outcome }) => outcome === "passed");

  for (const passedAt of new Set(passes.map((pass) => pass.commit))) {
    // git also fails for a commit that it does not know, which then counts as a change.
    const args = ["diff", "--quiet", passedAt, "HEAD", "--", ...KUBERNETES_CODE];
    const { failed } = await execa("git", args, { cwd: ROOT, reject: false });
    if (!failed) return passedAt;
  }
  return undefined;
}

/** Provides a Docker engine and images if the slice needs them. Returns why the slice cannot run, or null. */
async function prepare(slice: Slice): Promise<Omit<Result, "row"> | null> {
  if (slice.needs === "nothing") return null;

  try {
    await provideEngine();
    await provideImages(slice);
    return null;
  } catch (error) {
    if (!(error instanceof ExecaError)) throw error;

    const note = String(error.stderr).split("\n").at(-1) ?? "";
    return { outcome: error.exitCode === 4 ? "skipped" : "broken", note };
  }
}

async function provideEngine(): Promise<void> {
  const script = "scripts/docker-engine.ts";
  const wasRunning = engineStatus().kind === "running";

  const output = await runPreparation(script, "start");
  if (!output.includes(PRIVATE_DOCKER_HOST)) return;

  Object.assign(process.env, privateEngineVariables());
  if (wasRunning) return;

  cleanup.defer(async () => {
    await execa(process.execPath, [script, "stop"], { cwd: checkout, stderr: "inherit", reject: false });
  });
}

async function provideImages(slice: Slice): Promise<void> {
  const names = imageNamesOf(slice, (file) => readFileSync(join(checkout, file), "utf8"));

  if (!(await isRegistryReachable(await requireEngine()))) {
    console.log("No registry is reachable, so this slice uses imitations of the images that the engine lacks.");
    await runPreparation("scripts/build-imitations.ts", ...names, ...kubernetesFlag(slice));
  }

  // A drill gets its images by itself, but a test has no time for that within its timeout.
  const imageSets = names.filter(isImageSet);
  if (imageSets.length > 0) await runPreparation(cli, "install", ...imageSets);
}

function kubernetesFlag({ kubernetes }: Slice): readonly string[] {
  return kubernetes === undefined ? [] : ["--kubernetes", kubernetes];
}

/** Runs a script in the checkout, and returns its stdout. @throws ExecaError if it fails. */
async function runPreparation(...args: readonly string[]): Promise<string> {
  const shownAndKept = ["inherit", "pipe"] as const;
  const { stdout } = await execa(process.execPath, args, {
    cwd: checkout,
    stdout: shownAndKept,
    stderr: shownAndKept,
    ...FORWARD_TERMINATION,
  });

  return stdout;
}

async function node(args: readonly string[], cwd: string, stdout: "inherit" | "pipe" = "inherit", env = {}) {
  return execa(process.execPath, args, {
    cwd,
    env,
    stdio: ["ignore", stdout, "inherit"],
    reject: false,
    ...FORWARD_TERMINATION,
  });
}

async function runDrills(
  { args, rowSuffix = "" }: Extract<Job, { kind: "drills" }>,
  seed: string,
): Promise<readonly Result[]> {
  const command = [cli, "run", ...args, "--seed", seed, "--retries", "1", "--out", REPORTS_DIR, "--json"];
  if (options["allow-skips"]) command.push("--allow-skips");

  const { exitCode, stdout } = await node(command, project, "pipe");
  if (!stdout) {
    return [{ row: args[0] ?? "", outcome: "broken", note: `\`drillbook run\` exited with ${exitCode} and no result` }];
  }

  const { drills } = parseSuite(stdout);
  return drills.map((drill) => resultOfDrill(drill.drillId + rowSuffix, drill, seed));
}

async function runTests(file: string, seed: string): Promise<readonly Result[]> {
  const reportFile = join(scratch.path, `${basename(file)}.json`);
  const reporters = [
    "--reporter=default",
    "--reporter=./fixtures/helpers/vitest/skip-reporter.ts",
    "--reporter=json",
    `--outputFile.json=${reportFile}`,
  ];

  const command = ["node_modules/vitest/vitest.mjs", "run", file, ...reporters];
  const { failed } = await node(command, checkout, "inherit", { PROPERTY_SEED: seed });

  const report = tryOr(() => JSON.parse(readFileSync(reportFile, "utf8")) as JsonTestResults, null);
  const { assertionResults: tests = [], status } = report?.testResults[0] ?? {};
  if (isInterrupted) return [{ row: file, outcome: "interrupted", note: "" }];
  if (status === undefined || (failed && status !== "failed")) {
    return [{ row: file, outcome: "broken", note: "Vitest failed outside any test" }];
  }

  const skipped = tests.filter((test) => test.status !== "passed" && test.status !== "failed").length;
  const failures = tests.filter((test) => test.status === "failed").map(({ title }) => `"${title}"`);
  if (status === "failed") return [{ row: file, outcome: status, note: failures.join(", ") || "no test ran" }];

  const outcome = skipped === tests.length ? "skipped" : status;
  return [{ row: file, outcome, note: skipped === 0 ? "" : `${skipped} of ${tests.length} skipped` }];
}

function record(results: readonly Result[], slices: readonly Slice[]): void {
  const time = `${new Date().toISOString().slice(0, 16)}Z`;
  let table = readTable();
  for (const result of results) table = withResult(table, result, { commit, time });

  // A candidate lacks the cases that were added after it.
  const keptRows = testsCandidate ? table.runs.keys() : [];
  const allRows = new Set([...slices.flatMap(({ rows }) => rows), ...keptRows]);
  writeFileSync(join(ROOT, TABLE_FILE), formatTable([...allRows], table));
}

/** Repeats what did not pass, and why. Returns the exit code. */
function summarize(results: readonly Result[]): number {
  console.log();
  for (const { note, outcome, row } of results) {
    if (outcome !== "passed") console.log(`${outcome.toUpperCase()}  ${row}: ${note}`);
  }

  console.log(tallyOf(results));
  return isInterrupted ? 130 : exitCodeOfNight(results, { allowSkips: options["allow-skips"] });
}

function exitWithUsage(message: string): never {
  console.error(`${message}\n${USAGE}`);
  process.exit(2);
}
