/** Judges a recorded, sound restore on kubeadm with one of its effects taken out. */
import { expect, test } from "vitest";
import { readRecording } from "../../../../../fixtures/suites/verdicts/recordings.ts";
import { mapEntries, withEntries, without } from "../../../../../fixtures/builders/ledgers/build.ts";
import { judge } from "../../../judge/index.ts";
import type { KubernetesCheckId, Ledger } from "../../../../ledger/index.ts";

const sound = await readRecording("markdown.kubeadm");

const PARK_MANIFESTS_LINE = 18;
const RESTART_KUBELET_LINE = 36;

function withFailed(check: KubernetesCheckId): Ledger {
  const failure = { kind: "kubernetes-check", check, holds: false, problems: ["it does not work"] } as const;
  const ledger = mapEntries(sound, "kubernetes-check", (entry) =>
    entry.check === check ? { ...entry, ...failure } : entry,
  );

  // A check fails only once it has been tried for long enough.
  return withEntries(ledger, [{ ...failure, atMs: 0, sentAtMs: 0 }]);
}

test.for(["api-caches-current", "new-pods-run"] as const)(
  "names no cause if %s fails after a sound restore",
  (check) => {
    const { causes, outcome } = judge(withFailed(check));

    expect(outcome).toBe("failed");
    expect(causes).toBeUndefined();
  },
);

test("blames the stop of a kubelet that never starts again", () => {
  const ledger = without(
    withFailed("new-pods-run"),
    "unit-change",
    ({ event, unit }) => unit === "kubelet.service" && event === "started",
  );

  expect(judge(ledger).causes).toMatchObject([{ mistake: "left-stopped", places: [{ line: RESTART_KUBELET_LINE }] }]);
});

test("blames the move of a manifest that never comes back", () => {
  const manifest = "/etc/kubernetes/manifests/kube-scheduler.yaml";
  const ledger = without(withFailed("new-pods-run"), "file-change", ({ path }) => path === manifest);

  expect(judge(ledger).causes).toMatchObject([{ mistake: "left-stopped", places: [{ line: PARK_MANIFESTS_LINE }] }]);
});
