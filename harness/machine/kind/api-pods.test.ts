import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { manualClock } from "../../../fixtures/in-memory/manual-clock.ts";
import { seededRandom } from "../../core/index.ts";
import type { LedgerEntry } from "../../ledger/index.ts";
import type { KubeClient } from "../index.ts";
import { watchPods } from "./api-pods.ts";

test.for([
  ["keeps running", true, ["broken"]],
  ["has ended", false, []],
] as const)("a call fails just before the teardown, and the container %s", async ([, keepsRunning, outcomes]) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-pods-"));
  const entries: LedgerEntry[] = [];
  const clock = manualClock();
  const { signal } = new AbortController();
  const run = { runId: "r", clock, random: seededRandom(1), signal, workDir: "", evidenceDir: folder.path };
  const containerStatuses = [{ name: "etcd", containerID: "1", state: { running: {} } }];
  const items = [{ metadata: { name: "etcd-0" }, status: { containerStatuses } }];
  using pods = watchPods({
    client: { core: { listNamespacedPod: async () => ({ items }) } } as unknown as KubeClient,
    kubectl: { program: "sh", flags: ["-c", "exec sleep infinity"], env: process.env },
    namespace: "drill",
    recorder: { record: (entry) => void entries.push(entry), flush: () => {} },
    run,
  });
  await vi.waitUntil(() => pods.pidOf("etcd-0"));

  pods.reportUnlessEnded("etcd-0", "port forwarding");
  const settled = pods.settle();
  if (!keepsRunning) {
    items.pop();
    await pods.exited("etcd-0");
  }
  await clock.advance(16_000);
  await settled;
  expect(entries.flatMap((entry) => (entry.kind === "run-error" ? [entry.outcome] : []))).toEqual(outcomes);
});
