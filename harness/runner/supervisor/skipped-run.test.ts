import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { noFault } from "../../drill/fault/index.ts";
import { etcd } from "../../index.ts";
import type { AbsentCapability } from "../../sandbox/machine/index.ts";
import { pastRuns } from "../results/past-runs.ts";
import { writeSkippedRun } from "./skipped-run.ts";
import { NeedsContainersError } from "../load/needs-containers-error.ts";
import { skipUnlessCapable } from "../load/needs.ts";

const ABSENT: readonly AbsentCapability[] = [
  { capability: "network-faults", reason: "there is no command ip" },
  { capability: "bandwidth", reason: "Go" },
];

const ANY = etcd();

test("skips a drill only for missing capabilities that it needs, giving each reason", () => {
  const needing = (...needs: AbsentCapability["capability"][]): (() => void) => {
    const drill = { platform: ANY, fault: { ...noFault, needs } };
    return () => skipUnlessCapable(drill, ABSENT);
  };
  expect(needing("network-faults")).toThrow("missing prerequisites: network-faults (there is no command ip)");
  expect(needing("network-faults", "bandwidth")).toThrow(/network-faults \(.*\), bandwidth \(Go\)/);
  expect(needing()).not.toThrow();
  expect(needing("own-disks")).not.toThrow();
  expect(() => skipUnlessCapable({ platform: ANY, fault: noFault }, ABSENT)).not.toThrow();
  const runbook = { platform: ANY, fault: noFault, needs: ["bandwidth", "own-disks"] } as const;
  expect(() => skipUnlessCapable(runbook, ABSENT)).toThrow(/missing prerequisites: bandwidth \(Go\)$/);
  const platform = { ...ANY, addresses: { n1: "10.0.0.1" } };
  const absent = [{ capability: "own-addresses", reason: "Docker" }] as const;
  expect(() => skipUnlessCapable({ platform, fault: noFault }, absent)).toThrow("own-addresses (Docker)");
});

test("throws NeedsContainersError only if Docker has the missing capability", () => {
  const drill = { platform: ANY, needs: ["bandwidth"] as const, fault: noFault };
  expect(() => skipUnlessCapable(drill, ABSENT, [])).toThrow(NeedsContainersError);
  expect(() => skipUnlessCapable(drill, ABSENT, ABSENT)).not.toThrow(NeedsContainersError);
});

test("lists a skipped run among the past runs", async () => {
  const dir = mkdtempSync(join(tmpdir(), "drillbook-skipped-"));
  try {
    await writeSkippedRun(dir, { drillId: "a-drill.a-case", control: "none", seed: 3, reason: "no bridge" });
    expect(pastRuns(dir)).toMatchObject([
      { drillId: "a-drill.a-case", outcome: "skipped", control: "none", recoveryTimeMs: null, durationMs: null },
    ]);
    const [runId = ""] = readdirSync(dir);
    expect(readFileSync(join(dir, runId, "junit.xml"), "utf8")).toContain("no bridge");
  } finally {
    rmSync(dir, { recursive: true });
  }
});
