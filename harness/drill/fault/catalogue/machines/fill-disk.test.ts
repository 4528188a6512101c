/** The tests that need no mounted disk. See also fill-disk.slow.test.ts. */
import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { fakeNode, fakeCluster, healthyStatus } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { seededRandom, systemClock, type RunContext } from "../../../../core/index.ts";
import type { LedgerEntry } from "../../../../ledger/index.ts";
import { folderDisk } from "../../../../sandbox/machine/disk/open-disk.ts";
import { armFault } from "../../arm-fault.ts";
import { countWorkloadWrites } from "../../client-writes.ts";
import { DISK_SYMPTOMS, fillDisk } from "./fill-disk.ts";

const tempDir = mkdtempSync(join(tmpdir(), "drillbook-fill-disk-"));
afterAll(() => rmSync(tempDir, { recursive: true }));
mkdirSync(join(tempDir, "var/lib/etcd"), { recursive: true });

const cluster = fakeCluster({ nodes: ["n1", "n2", "n3"], machine: { disk: folderDisk(tempDir) } });
const entries: LedgerEntry[] = [];
const recorder = { record: (entry: LedgerEntry): void => void entries.push(entry), flush: (): void => undefined };
const run: RunContext = {
  runId: "run",
  clock: systemClock(),
  random: seededRandom(1),
  signal: new AbortController().signal,
  workDir: "",
  evidenceDir: "",
};

test("refuses to fill the host's disk", async () => {
  const statuses = ["n1", "n2", "n3"].map((node) => healthyStatus(node));
  const arming = armFault(fillDisk({ targets: "leader", writes: 1 }), { cluster, run, recorder, statuses });
  await expect(arming).rejects.toThrow("is not on a small dedicated disk");
  expect(entries).toEqual([]);
  expect(existsSync(join(tempDir, "var/lib/etcd/ballast"))).toBe(false);
});

test("sees no symptom on a disk with free space, and removes its test file", async () => {
  const targets = { nodes: cluster.nodes.slice(0, 1), rationale: "" };
  for (const probe of Object.values(DISK_SYMPTOMS)) {
    expect(
      await probe(targets, {
        cluster,
        run,
        workstation: fakeNode("workstation", {}),
        countWrites: () => countWorkloadWrites(undefined),
        statuses: [],
        when: "before",
        armedAtUnixMs: 0,
      }),
    ).toMatchObject({
      seen: false,
    });
  }

  expect(existsSync(join(tempDir, "var/lib/etcd/witness"))).toBe(false);
});
