/** Measures a restore of 1 GB: how long Drillbook takes around it, and whether Drillbook slows it down. */
import { rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { execa } from "execa";
import { entriesOf, readLedger, type Ledger } from "../../harness/ledger/index.ts";
import { resolvePrograms } from "../../harness/sandbox/programs/index.ts";
import { generatedSnapshot } from "../../harness/sandbox/store/index.ts";
import { timeRecoveryInBash } from "./bare-cluster.ts";
import { measureRounds, resultRow, sum } from "./figures.ts";

const DRILL = "etcd-quorum-loss-snapshot-restore.raised-revisions";
const RUNBOOK = "scenarios/etcd/quorum-loss-snapshot-restore/runbook-raised-revisions.md";
const THIS_CLONE = join(import.meta.dirname, "../..");

interface TimedDrill {
  readonly ledger: Ledger;
  /** From the command's start to its exit, less the runbook and the backup. */
  readonly outsideSeconds: number;
}

/**
 * Each round runs the baseline, this clone and plain bash, one after another.
 * @param baseline the path of an installed clone of 0.6.0. If it is empty, that comparison is left out.
 */
export async function benchSize(baseline: string, folder: string, rounds: number): Promise<readonly string[]> {
  const [etcd] = await resolvePrograms(["etcd"], { progress: console.log });
  if (etcd === undefined) throw new Error("etcd is not available");
  const snapshot = await generatedSnapshot(1, { etcd, progress: console.log, signal: new AbortController().signal });

  const figures = await measureRounds(rounds, async (seed) => {
    const old = baseline === "" ? undefined : await timeDrill(resolve(baseline), `--data=${snapshot}`, folder, seed);
    const { ledger, outsideSeconds: after } = await timeDrill(THIS_CLONE, "--size=1", folder, seed);
    const before = old?.outsideSeconds ?? NaN;

    return { before, after, ratio: after / before, ...(await compareWithBash(ledger, snapshot, join(folder, "bare"))) };
  });

  const ofBaseline = [
    resultRow("the same in 0.6.0", figures.before, "s"),
    resultRow("now / 0.6.0", figures.ratio, "times", { atMost: 0.5 }),
  ];
  return [
    resultRow("time outside the runbook and the backup, at 1 GB", figures.after, "s"),
    ...(baseline === "" ? [] : ofBaseline),
    resultRow("restore of 1 GB in a drill / by a bash script, without scp", figures.distortion, "times", {
      atMost: 1.15,
    }),
  ];
}

/** 0.6.0 misses its RPO at this size, so a run counts whatever its verdict, provided that it has rebooted all members. */
async function timeDrill(clone: string, dataFlag: string, reports: string, seed: number): Promise<TimedDrill> {
  const args = ["harness/cli/drillbook.js", "run", DRILL, dataFlag, `--seed=${seed}`, `--out=${reports}`, "--json"];
  const { durationMs, stderr, stdout } = await execa(process.execPath, args, { cwd: clone, reject: false });

  const { outcome, runId } = JSON.parse(stdout) as { outcome: string; runId: string };
  console.log(`${runId}: ${outcome}`);

  const ledger = await readLedger(join(reports, runId, "ledger.ndjson"));
  const isComplete = entriesOf(ledger, "restart").some(({ event }) => event === "all-restarted");
  if (!isComplete) throw new Error(`${runId} ended early:\n${stderr}`);

  const parts = Map.groupBy(entriesOf(ledger, "runbook"), ({ part }) => part);
  const partsMs = [...parts.values()].map(([start, end]) => (end?.atMs ?? NaN) - (start?.atMs ?? NaN));
  return { ledger, outsideSeconds: (durationMs - sum(partsMs)) / 1000 };
}

/** Leaves out the step that copies the snapshot, because the bash script has no SSH server to copy it to. */
async function compareWithBash(ledger: Ledger, snapshot: string, folder: string) {
  const bashMsByStep = await timeRecoveryInBash(folder, RUNBOOK, snapshot);
  await rm(folder, { recursive: true });

  const steps = entriesOf(ledger, "step").filter(({ part }) => part === "recovery");
  const copy = steps.find(({ command }) => command?.includes("scp "));
  const copyMs = (copy?.endMs ?? NaN) - (copy?.startMs ?? NaN);

  const drillMs = (steps.at(-1)?.endMs ?? NaN) - (steps[0]?.startMs ?? NaN) - copyMs;
  const bashMs = (bashMsByStep["total"] ?? NaN) - (bashMsByStep[`line-${copy?.line}`] ?? NaN);
  return { drillMs, bashMs, distortion: drillMs / bashMs };
}
