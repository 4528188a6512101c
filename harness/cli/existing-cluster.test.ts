/** What `run --context` refuses before it changes anything. scenarios/existing-cluster.kubernetes.test.ts has the rest. */
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { startDrillbook } from "../../fixtures/live/drillbook-process.ts";
import { defineDrill, kill, statefulSet } from "../index.ts";
import { labelValueOf, openKubeContext } from "../machine/index.ts";

afterEach(() => void vi.unstubAllEnvs());

/** Nothing listens on port 2. */
const KUBECONFIG = JSON.stringify({
  clusters: [{ name: "eu-1", cluster: { server: "https://127.0.0.1:2" } }],
  users: [{ name: "me", user: { token: "none" } }],
  contexts: [{ name: "staging", context: { cluster: "eu-1", user: "me" } }],
});

test.each([
  ["statefulset-member-lost --allow-destructive=eu-1", 2, "--allow-destructive needs --context"],
  ["statefulset-member-lost --context=stagin", 2, "Did you mean staging"],
  ["statefulset-member-lost --context=staging --allow-destructive=staging", 2, "uses the cluster eu-1"],
  ["statefulset-member-lost etcd-quorum-loss --context=staging", 2, "etcd-quorum-loss needs machines of its own"],
  ["statefulset-member-lost --context=staging --allow-destructive=eu-1", 3, "API server: connect ECONNREFUSED"],
])("run %s exits with %i", async (args, exitCode, message) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-test-"));
  writeFileSync(join(folder.path, "config"), KUBECONFIG);
  vi.stubEnv("KUBECONFIG", "missing:config:config");
  await using run = startDrillbook(["run", ...args.split(" ")], { cwd: folder.path, stateDir: folder.path });
  expect(await run.ended).toMatchObject({ exitCode });
  expect(run.out() + run.err()).toContain(message);
});

test("a fault that needs the members' machines is refused", () => {
  const fault = kill({ targets: "one", temporary: null });
  expect(() => defineDrill({ title: "a drill", cluster: statefulSet(), fault })).toThrow(
    "These faults fit: fillQuota, loseDisks.",
  );
});

test("long run ids give different, valid label values", () => {
  const labels = ["a1b2", "c3d4"].map((suffix) => labelValueOf(`20260101T000000Z-${"long-".repeat(20)}${suffix}`));
  expect(labels.map(({ length }) => length)).toEqual([63, 63]);
  expect(new Set(labels).size).toBe(2);
});

test("a broken kubeconfig is refused without quoting it, and so is a context that has moved", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-test-"));
  const context = { name: "staging", kubeconfig: join(folder.path, "config") };
  writeFileSync(context.kubeconfig, "users:\n- user:\n    token: SECRET\n   name: [me\n");
  await expect(openKubeContext(context)).rejects.toThrow(/^(?![^]*SECRET).*cannot be loaded/);
  writeFileSync(context.kubeconfig, KUBECONFIG);
  await expect(openKubeContext({ ...context, server: "https://127.0.0.1:3" })).rejects.toThrow("no longer points to");
});
