/** Interrupted and killed runs: nothing outlives them, their evidence stays, and only their leftovers are removed. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterEach, beforeEach, expect, test } from "vitest";
import { startDrillbook, type DrillbookProcess } from "../../fixtures/helpers/live/drillbook-process.ts";
import { programsOrSkip } from "../../fixtures/helpers/live/programs.ts";
import { readLedger, type Ledger, type LedgerEntry } from "../ledger/index.ts";
import { labelledProcesses } from "../sandbox/machine/process/labelled-processes.ts";

let dir: string;
beforeEach(async (context) => {
  await programsOrSkip(context, "etcd", "etcdctl", "etcdutl");
  dir = mkdtempSync(join(tmpdir(), "drillbook-endings-"));
});
afterEach(async () => {
  await using clean = drillbook("clean");
  await clean.ended;
  rmSync(dir, { recursive: true, force: true });
});

const drillbook = (...argv: readonly string[]): DrillbookProcess =>
  startDrillbook(argv, { cwd: dir, stateDir: join(dir, "state") });
const onRecord = (): readonly string[] => readdirSync(join(dir, "state", "drillbook", "runs"));
const runDir = (runId: string): string => join(dir, "reports", runId);
const ledgerOf = (runId: string): Promise<Ledger> => readLedger(join(runDir(runId), "ledger.ndjson"));

/** A drill whose cluster is up and written to. */
async function drilling(): Promise<{ readonly run: DrillbookProcess; readonly runId: string }> {
  const run = drillbook("run", "etcd-quorum-loss", "--seed", "1", "--verbose");
  await run.waitForOutput(" workload ...");
  const runId = /, run (\S+)/.exec(run.out())?.[1] ?? "";
  expect(labelledProcesses(runId).filter(isEtcd)).not.toEqual([]);
  return { run, runId };
}

const isEtcd = ({ command }: { readonly command: string }): boolean => command.startsWith("/usr/local/bin/etcd ");

function kill(runId: string, which: (command: string) => boolean): void {
  const found = labelledProcesses(runId).filter(({ command }) => which(command));
  expect(found.length).toBeGreaterThan(0);
  for (const { pid } of found) killUnlessGone(pid);
}

/** The first one killed may have taken the others with it: `unshare --kill-child`. */
function killUnlessGone(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

/** The test times out if the processes stay. */
async function noProcessOf(runId: string): Promise<void> {
  while (labelledProcesses(runId).length > 0) await delay(20);
}

function expectNothingLeft(runId: string): void {
  expect(labelledProcesses(runId)).toEqual([]);
  expect(onRecord()).not.toContain(runId);
}

test("stops gracefully on SIGINT, keeping evidence and verdict", async () => {
  const { run, runId } = await drilling();
  await using _run = run;
  run.kill("SIGINT");
  expect((await run.ended).exitCode).toBe(130);
  expect(run.out()).toContain("INTERRUPTED");
  const { entries } = await ledgerOf(runId);
  expect(entries.slice(-2).map((entry) => entry.kind)).toEqual(["end", "residue"]);
  expect(entries.at(-1)).toMatchObject({ processes: [], folders: [] });
  expect(existsSync(join(runDir(runId), "report.html"))).toBe(true);
  expect(readdirSync(join(runDir(runId), "evidence", "nodes"))).toHaveLength(3);
  expectNothingLeft(runId);
});

test("cleans up and reports an interruption when the worker is killed", async () => {
  const { run, runId } = await drilling();
  await using _run = run;
  kill(runId, (command) => command.includes("worker.ts"));
  expect((await run.ended).exitCode).toBe(130);
  expect(run.out()).toContain("ended unexpectedly");
  expect(JSON.parse(readFileSync(join(runDir(runId), "result.json"), "utf8"))).toMatchObject({
    outcome: "interrupted",
  });
  expectNothingLeft(runId);
});

test("stops the worker gracefully when the supervisor is killed", async () => {
  const { run, runId } = await drilling();
  await using _run = run;
  run.kill("SIGKILL");
  await run.ended;
  await noProcessOf(runId);
  expect((await ledgerOf(runId)).entries.at(-1)?.kind).toBe("end");
  expectNothingLeft(runId);
  await using report = drillbook("report", runDir(runId));
  expect((await report.ended).exitCode).toBe(130);
  expect(report.out()).toContain("INTERRUPTED");
});

test("leaves a run for `report` and `clean` when supervisor and worker are killed", async () => {
  const { run, runId } = await drilling();
  await using _run = run;
  run.kill("SIGKILL");
  kill(runId, () => true);
  await noProcessOf(runId);
  await using report = drillbook("report", runDir(runId), "--json");
  expect((await report.ended).exitCode).toBe(130);
  expect(JSON.parse(report.out())).toMatchObject({ runId, outcome: "interrupted" });

  const next = await drilling();
  await using _next = next.run;
  expect(next.run.out()).toContain("1 crashed run left files or processes behind");
  await using clean = drillbook("clean");
  expect((await clean.ended).exitCode).toBe(0);
  expect(clean.out()).toContain(runId);
  expect(clean.out()).not.toContain(next.runId);
  expect(onRecord()).toEqual([next.runId]);
  expect((await ledgerOf(runId)).header.runId).toBe(runId);
  next.run.kill("SIGTERM");
  expect((await next.run.ended).exitCode).toBe(130);
  expect(endedByItself(await ledgerOf(next.runId))).toEqual([]);
});

test("leaves a concurrent run alone when one is interrupted", async () => {
  const first = await drilling();
  await using _first = first.run;
  const other = await drilling();
  await using _other = other.run;
  first.run.kill("SIGINT");
  expect((await first.run.ended).exitCode).toBe(130);
  expectNothingLeft(first.runId);
  other.run.kill("SIGINT");
  expect((await other.run.ended).exitCode).toBe(130);
  expectNothingLeft(other.runId);
  const clusterIds = await Promise.all([first, other].map(async ({ runId }) => clusterIdsOf(await ledgerOf(runId))));
  expect(clusterIds.map((ids) => ids.size)).toEqual([1, 1]);
  expect(endedByItself(await ledgerOf(other.runId))).toEqual([]);
});

/** Processes of the run that ended without the run having signalled them: somebody else did. */
function endedByItself({ entries }: Ledger): readonly LedgerEntry[] {
  return entries.filter((entry) => entry.kind === "process" && entry.event === "exited" && entry.actor === null);
}

/** Every cluster id that a member of the run reported. */
function clusterIdsOf({ entries }: Ledger): ReadonlySet<string> {
  const statuses = entries.flatMap((entry) => (entry.kind === "cluster-probe" ? entry.statuses : []));
  return new Set(statuses.flatMap(({ clusterId }) => clusterId ?? []));
}
