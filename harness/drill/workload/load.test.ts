/** How k6 is run beside a drill, with a program that stands in for it. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { skipWithoutMachines } from "../../../fixtures/helpers/live/hosts.ts";
import { seededRandom } from "../../core/index.ts";
import { manualClock } from "../../../fixtures/fakes/in-memory/manual-clock.ts";
import type { LedgerEntry } from "../../ledger/index.ts";
import { fakeCluster } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { startLoad } from "./load.ts";

const STAND_IN = readFileSync(new URL("../../../fixtures/data/k6/stand-in.sh", import.meta.url));

/** Only ends a hang. No test measures time. */
const LIMIT = { timeout: 50_000 };

beforeEach(skipWithoutMachines);

test("passes the endpoints to k6, restarts it when it exits, and interrupts it on stop", async () => {
  const workDir = mkdtempSync(join(tmpdir(), "drillbook-load-"));
  try {
    const program = join(workDir, "k6");
    writeFileSync(program, STAND_IN, { mode: 0o755 });

    const clock = manualClock();
    const entries: LedgerEntry[] = [];
    const secure = { authority: "authority\n", certificate: "certificate\n", privateKey: "key\n" };
    const cluster = {
      nodes: fakeCluster({ nodes: ["n1", "n2", "n3"], spares: ["n1"] }).nodes,
      probeAccess: (node: string) => ({ kind: "etcd" as const, clientUrl: `https://${node}:2379`, ...secure }),
    };

    const load = startLoad({
      cluster,
      programs: { k6: program },
      recorder: { record: (entry) => void entries.push(entry), flush: () => undefined },
      run: {
        runId: "run",
        clock,
        random: seededRandom(1),
        signal: new AbortController().signal,
        workDir,
        evidenceDir: workDir,
      },
      script: { path: "checkout.ts", spec: { script: { file: "checkout.ts", sha256: "" }, thresholds: [] } },
    });

    await expect.poll(() => entries.length, LIMIT).toBe(2);
    expect(entries).toMatchObject([
      // Spare machines come last.
      { kind: "load", metric: "checks{check:https://n2:2379,https://n3:2379,https://n1:2379}", type: "rate" },
      { kind: "load-ended", exitCode: 107, stderrTail: "TypeError: no order" },
    ]);
    expect(readFileSync(`${program}.read`, "utf8")).toBe("certificate\nauthority\n");

    await clock.advance(1000);
    await expect
      .poll(() => readFileSync(`${program}.waiting`, { encoding: "utf8", flag: "a+" }), LIMIT)
      .toBe("waiting\n");

    await load.stop();
    expect(entries.slice(2)).toEqual([{ kind: "load-ended", atMs: 1000, exitCode: 105, stderrTail: "" }]);
  } finally {
    rmSync(workDir, { recursive: true, force: true });
  }
});
