/** Runs the example scripts with the real k6, against real servers. */
import { fileURLToPath } from "node:url";
import { expect, test, type TestContext } from "vitest";
import { startKubeApi, apiProgramsOrSkip } from "../../../fixtures/helpers/live/api-on-etcd.ts";
import { startTestCluster, type TestCluster } from "../../../fixtures/helpers/live/etcd-cluster.ts";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { requiredPrograms } from "../../sandbox/cluster/index.ts";
import type { LedgerEntry } from "../../ledger/index.ts";
import { etcd } from "../../index.ts";
import { startLoad } from "./load.ts";

type Served = Pick<TestCluster, "cluster" | "run">;

const STORE = etcd({ members: 3 });

async function members(context: TestContext, cleanup: AsyncDisposableStack): Promise<Served> {
  return startTestCluster(STORE, { cleanup, programs: await programsOrSkip(context, ...requiredPrograms(STORE)) });
}

async function apiServer(context: TestContext, cleanup: AsyncDisposableStack): Promise<Served> {
  const { cluster, etcdFixture } = await startKubeApi({ cleanup, programs: await apiProgramsOrSkip(context) });
  return { cluster, run: etcdFixture.run };
}

test.for([
  { file: "scenarios/etcd/power-cut/orders.js", serve: members, checks: ["order written", "order read"] },
  { file: "fixtures/data/k6/kubernetes.js", serve: apiServer, checks: ["created", "read", "deleted"] },
])("passes every check of $file", async ({ checks, file, serve }, context) => {
  await using cleanup = new AsyncDisposableStack();
  const programs = await programsOrSkip(context, "k6");
  const served = await serve(context, cleanup);
  const entries: LedgerEntry[] = [];
  const path = fileURLToPath(new URL(`../../../${file}`, import.meta.url));
  const recorder = { record: (entry: LedgerEntry) => void entries.push(entry), flush: () => undefined };
  const script = { path, spec: { script: { file, sha256: "" }, thresholds: [] } };
  const load = cleanup.use(startLoad({ ...served, programs, recorder, script }));
  const passed = (): readonly string[] =>
    checks.filter((name) => entries.some((entry) => entry.kind === "load" && entry.metric === `checks{check:${name}}`));

  await expect.poll(passed, { timeout: 60_000 }).toEqual(checks);
  await load.stop();

  const values = entries.flatMap((entry) =>
    entry.kind === "load" && entry.metric.startsWith("checks{") ? entry.samples.map(([, , value]) => value) : [],
  );
  expect(new Set(values)).toEqual(new Set([1]));
});
