import { describe, expect, test } from "vitest";
import { AT, healthyLedger, mapEntries, withEntries } from "../../../fixtures/builders/ledgers/build.ts";
import { without, withSpec } from "../../../fixtures/builders/ledgers/edit.ts";
import { MUTANTS } from "../../../fixtures/suites/mutants/index.ts";
import { baselineLedger } from "../../../fixtures/suites/mutants/matrix.ts";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { judge } from "../judge/index.ts";
import type { Ledger, LedgerEntry } from "../../ledger/index.ts";
import { limitsOfPass } from "./limits.ts";
import { runReport } from "./run-report.ts";
import { renderVerdict } from "./verdict.ts";

function verdictOf(ledger: Ledger): string {
  return renderVerdict(runReport(ledger, judge(ledger)), { color: false, reportFile: null });
}

describe("a system pod that crashes", () => {
  const pod = { name: "kube-system/kube-proxy-x", node: "n1", state: "CrashLoopBackOff", message: "no permission" };
  const crash: LedgerEntry = { kind: "unready-pods", atMs: AT.readBack, pods: [pod] };
  const sentence = "The pod kube-system/kube-proxy-x on n1 is not ready (CrashLoopBackOff): no permission.";

  const healthy = healthyLedger();
  const withoutServices = MUTANTS["services-routed"].plant(baselineLedger("services-routed"));
  const error = { kind: "run-error", outcome: "broken", phase: "application", message: "no Service answers" } as const;
  const failedReboot = { kind: "restart", event: "failed", node: null, detail: "no Service answers" } as const;

  test.for([
    { when: "before the fault", ledger: withEntries(healthy, [{ ...error, atMs: AT.workload }]) },
    { when: "after the runbook", ledger: withoutServices },
    { when: "after the reboot", ledger: withEntries(healthy, [{ ...failedReboot, atMs: AT.allRestarted }]) },
  ])("is named if Kubernetes does not work $when", ({ ledger }) => {
    expect(verdictOf(withEntries(ledger, [crash]))).toContain(sentence);
  });

  test("is not named if it has become ready since", () => {
    const ledger = withEntries(withoutServices, [crash, { ...crash, atMs: AT.allRestarted, pods: [] }]);

    expect(verdictOf(ledger)).not.toContain("kube-proxy");
  });

  test("is not named if the failure is no outage", () => {
    expect(verdictOf(withEntries(MUTANTS["no-alarm"].plant(healthy), [crash]))).not.toContain("kube-proxy");
  });
});

test("names the pods that were on a lost node during a recovery that passed", () => {
  const earlierPods = [{ name: "kube-system/coredns-x", node: "n2" }];
  const entry: LedgerEntry = { kind: "stranded-pods", atMs: AT.readBack, pods: [], earlierPods };

  const verdict = verdictOf(withEntries(baselineLedger("services-routed"), [entry]));

  expect(verdict).toMatch(/^PASSED[^]*the unreachable node n2 still had kube-system\/coredns-x\. .*delete its Node/);
});

test.for([
  { node: "n2", targets: ["n2"], advises: true },
  { node: "n2", targets: ["n1"], advises: false },
])("advises deleting the Node $node after a fault on $targets: $advises", ({ advises, node, targets }) => {
  const pods = [{ name: "kube-system/coredns-x", node, isEvictionDue: true }];
  const failing = mapEntries(MUTANTS["services-routed"].plant(baselineLedger("services-routed")), "fault", (fault) => ({
    ...fault,
    targets,
  }));

  const verdict = verdictOf(withEntries(failing, [{ kind: "stranded-pods", atMs: AT.readBack, pods }]));

  expect(verdict).toContain("Kubernetes evicts such pods");
  expect(verdict.includes("delete its Node")).toBe(advises);
});

test("names the timeout that ended the wait for Kubernetes before the RTO", () => {
  const ledger = MUTANTS["services-routed"].plant(baselineLedger("services-routed"));

  expect(verdictOf(ledger)).toContain("settings.kubernetesWithinMs");
});

describe.for(["unknown-authority", "unauthenticated"])("an API whose probes fail with %s", (reason) => {
  /** When this run was recorded, all failed handshakes had one reason. */
  async function readLedger(): Promise<Ledger> {
    const recorded = await readRecording("kubeadm-rebuild.failed");
    const ledger = mapEntries(recorded, "service-probe", (probe) =>
      probe.reason === "handshake-failed" ? { ...probe, reason } : probe,
    );

    const probes = ledger.entries.filter((entry) => entry.kind === "service-probe");
    return withEntries(
      ledger,
      probes.map(({ atMs, sentAtMs }) => ({ kind: "application-probe", atMs, sentAtMs, ok: true })),
    );
  }

  test("is not called down", async () => {
    const verdict = verdictOf(await readLedger());

    expect(verdict).toMatch(/^FAILED .*the Kubernetes API is up, but does not accept the old CA's certificate/);
    expect(verdict).not.toContain("still down");
  });

  test("is called up even if the checks of Kubernetes never ran, as after a stop", async () => {
    const verdict = verdictOf(without(await readLedger(), "kubernetes-check"));

    expect(verdict).toMatch(/^FAILED .*API on master-0 is up, but does not accept the old CA's certificate/);
    expect(verdict).not.toMatch(/still down|accepts no writes/);
  });
});

describe("the limits of a pass", async () => {
  const passed = await readRecording("kubeadm-postgres.volume-lost.passed");
  const result = judge(passed);
  const moved = mapEntries(passed, "machine-state", (state) =>
    state.when === "after" ? { ...state, addresses: ["198.18.0.201"] } : state,
  );

  test.for([
    {
      when: "a control plane has moved behind a name",
      ledger: withSpec(moved, { hasFixedApiEndpoint: true }),
      isNamed: true,
    },
    { when: "the nodes call it by its address", ledger: moved, isNamed: false },
    { when: "it has not moved", ledger: withSpec(passed, { hasFixedApiEndpoint: true }), isNamed: false },
  ])("decides whether to name the workers' kubeconfigs if $when", ({ isNamed, ledger }) => {
    expect(limitsOfPass(ledger, result).join().includes("kubeconfigs of the workers")).toBe(isNamed);
  });

  test("says that a new cluster's objects were not compared", () => {
    expect(limitsOfPass(withSpec(passed, { replacesCluster: true }), result).join()).toContain("not compared");
  });
});
