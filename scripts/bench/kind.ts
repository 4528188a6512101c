/** Compares the time until a drill's fault on kind with a bare `kind create cluster --wait` of the same shape. */
import { scratchRun } from "../../fixtures/helpers/machine/scratch-run.ts";
import { runDrill, type Reporter } from "../../harness/index.ts";
import { removeRunResources, type EngineAddress } from "../../harness/sandbox/machine/containers/engine.ts";
import { makeRunNetwork } from "../../harness/sandbox/machine/containers/run-network.ts";
import { createKindCluster } from "../../harness/sandbox/machine/index.ts";
import { numberedNames } from "../../harness/platforms/shared.ts";
import { findEngine, resolvePrograms } from "../../harness/sandbox/programs/index.ts";
import { measureRounds, resultRow } from "./figures.ts";

interface Shape {
  /** A drill with a backup, on a cluster of this shape. */
  readonly drill: string;
  readonly nodeCount: number;
  readonly workers: number;
  readonly aim?: { readonly atMost: number };
}

export const ONE_CONTROL_PLANE: Shape = {
  drill: "kubeadm-restore.plain",
  nodeCount: 1,
  workers: 1,
  aim: { atMost: 1.4 },
};
export const THREE_CONTROL_PLANES: Shape = { drill: "kubeadm-restore.three-control-planes", nodeCount: 3, workers: 0 };

/** Returns no rows without Docker. */
export async function benchKind(shape: Shape, folder: string, rounds: number): Promise<readonly string[]> {
  const engine = await findEngine();
  if (!("version" in engine)) {
    console.error(`Skipped ${shape.drill}: no Docker engine answers; ${engine.remedy}`);
    return [];
  }

  const measured = await measureRounds(rounds, async () => {
    // The drill comes first, because it fetches the images.
    const drillSeconds = await secondsUntilFault(shape, folder);
    const bareSeconds = await secondsToCreate(shape, engine);
    return { drillSeconds, bareSeconds, ratio: drillSeconds / bareSeconds };
  });

  return [
    resultRow(`\`${shape.drill}\`, until the fault`, measured.drillSeconds, "s"),
    resultRow("`kind create cluster --wait`", measured.bareSeconds, "s"),
    resultRow("the drill / kind", measured.ratio, "times", shape.aim),
  ];
}

/** Interrupts the drill at its fault. */
async function secondsUntilFault({ drill }: Shape, out: string): Promise<number> {
  const interrupt = new AbortController();
  const reporter: Reporter = {
    onProgress: ({ entry }) => {
      if (entry.kind === "fault" && entry.event === "injected") interrupt.abort();
    },
  };

  const { runs, verdict } = await runDrill(drill, { out, reporters: [reporter], signal: interrupt.signal });
  const injectedAtMs = runs[0]?.result.fault.injectedAtMs ?? null;
  if (injectedAtMs === null) throw new Error(verdict);
  return injectedAtMs / 1000;
}

async function secondsToCreate({ nodeCount, workers }: Shape, engine: EngineAddress): Promise<number> {
  const resolved = await resolvePrograms(["kind"], { progress: console.error });
  const programs = Object.fromEntries(resolved.map(({ name, path }) => [name, path]));

  await using cleanup = new AsyncDisposableStack();
  const { run } = cleanup.use(scratchRun());
  cleanup.defer(async () => void (await removeRunResources(engine, run.runId)));
  const open = await makeRunNetwork(engine, run.runId, { name: `drillbook-${run.runId}`, allowOutside: true });
  // As in a drill, a look-up of an outside name fails at once. Waiting for a name server would flatter the drill.
  const network = { ...open, containerFlags: [...open.containerFlags, "--dns=127.0.0.1", "--dns-search=."] };

  const nodes = {
    controlPlanes: numberedNames("master-", nodeCount, 0),
    workers: numberedNames("worker-", workers, 0),
  };
  const startMs = run.clock.nowMs();
  await createKindCluster({ ...nodes, engine, network, programs, run });
  return (run.clock.nowMs() - startMs) / 1000;
}
