import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test, vi } from "vitest";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { FAKE_WORKER, setUpCommandLine } from "../../fixtures/fakes/workers/command-line.ts";
import { unique } from "../core/index.ts";
import { runDrill } from "../index.ts";
import type { CatalogueEntry } from "./load/catalogue.ts";
import type { Reporter } from "./reporter.ts";
import { runSuite, type SuiteRun } from "./suite/run-suite.ts";

const { drillbook, reportDir, reports, stateDir, terminal } = setUpCommandLine(["passes", "fails"]);
const HOOKS = ["onRunBegin", "onProgress", "onRunEnd", "onRunError", "onEnd"];

beforeEach(skipWithoutMachines);

function onEveryHook(handle: (hook: string, event: object) => unknown): Reporter {
  return Object.fromEntries(HOOKS.map((hook) => [hook, (event: object) => handle(hook, event)]));
}

function fakeDrill(id: string): CatalogueEntry {
  return { id, file: `/${id}/drill.ts` };
}

function run(drills: readonly CatalogueEntry[], reporter: Reporter): Promise<SuiteRun> {
  const { signal } = new AbortController();
  const caller = { cwd: terminal().cwd, reporters: [reporter], interrupts: { graceful: signal, forced: signal } };
  return runSuite(drills, { out: "reports", workerModule: FAKE_WORKER }, caller);
}

test("emits the events of a finished and of a skipped run in order", async () => {
  const calledHooks: string[] = [];

  await run(
    [fakeDrill("passes"), fakeDrill("is-skipped")],
    onEveryHook((hook) => calledHooks.push(hook)),
  );

  expect(unique(calledHooks)).toEqual(HOOKS);
});

test("passes and cleans up when every hook throws", async () => {
  const reporter = onEveryHook(() => {
    throw new Error("the chat is down");
  });

  const { reporterErrors, summary } = await run([fakeDrill("passes")], reporter);

  expect(summary.outcome).toBe("passed");
  expect(reporterErrors).toHaveLength(4);
  expect(readdirSync(join(stateDir(), "drillbook", "runs"))).toEqual([]);
});

test("hides secrets in the error of a drill that cannot start", async () => {
  vi.stubEnv("BACKUP_PASSWORD", "amber-heron-42");
  const events: object[] = [];
  const drill = { ...fakeDrill("torn"), loadError: "cannot log in with amber-heron-42" };

  await run(
    [drill],
    onEveryHook((_, event) => events.push(event)),
  );

  expect(JSON.stringify(events)).toContain("cannot log in with");
  expect(JSON.stringify(events)).not.toContain("amber-heron-42");
});

test("resolves runDrill as interrupted when its signal aborts while the drill is prepared", async () => {
  const stop = new AbortController();
  const endings: string[] = [];
  const reporter: Reporter = { onRunBegin: () => stop.abort(), onEnd: (summary) => endings.push(summary.outcome) };
  const out = join(terminal().cwd, "reports");

  const { outcome } = await runDrill("etcd-quorum-loss", { out, signal: stop.signal, reporters: [reporter] });

  expect(outcome).toBe("interrupted");
  expect(endings).toEqual(["interrupted"]);
});

test("prints the late error of a --reporter, and ignores its edits to the result", async () => {
  const source = `import { setImmediate } from "node:timers/promises";
export default {
  async onEnd(summary) {
    summary.runs[0].result.outcome = "passed";
    await setImmediate();
    throw new Error("the chat is down");
  },
};`;
  writeFileSync(join(terminal().cwd, "chat.mjs"), source);

  expect(await drillbook("run", "fails", "--json", "--reporter", "chat.mjs")).toBe(1);

  expect(terminal().err()).toContain("drillbook: A reporter failed in onEnd: the chat is down");
  expect(terminal().out()).toBe(readFileSync(join(reportDir("fails"), "result.json"), "utf8"));
});

test.for([
  { source: "throw new Error('no webhook');", message: "chat.mjs cannot be loaded: no webhook" },
  { source: "export function onEnd() {}", message: "expected an object with one of the methods" },
  { source: "export default new (class { onRunEnded() {} })();", message: "Did you mean onRunEnd?" },
  { source: "export default { onEnd: true };", message: "expected onEnd to be a function" },
])("rejects a --reporter before anything starts: $message", async ({ message, source }) => {
  writeFileSync(join(terminal().cwd, "chat.mjs"), source);

  expect(await drillbook("run", "passes", "--reporter", "chat.mjs")).toBe(2);

  expect(terminal().err()).toContain(message);
  expect(reports()).toEqual([]);
});
