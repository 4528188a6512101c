/** A run's Docker containers and networks. Nothing without the run's label is touched (law 10). */
import { randomInt } from "node:crypto";
import { glob, writeFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { DrillError, messageOf } from "../../core/index.ts";
import { tellEngine, type EngineAddress } from "./engine.ts";

export const RUN_LABEL = "drillbook.run";

export interface InEngine {
  readonly containers: readonly string[];
  readonly networks: readonly string[];
}

/** Removal is retried, because Docker may still be creating something. */
const REMOVE_WITHIN_MS = 30_000;
const POLL_INTERVAL_MS = 200;

export async function labelledInEngine(engine: EngineAddress, runId: string): Promise<InEngine> {
  const filter = ["--filter", `label=${RUN_LABEL}=${runId}`];
  const [containers, networks] = await Promise.all([
    tellEngine(engine, ["ps", "--all", ...filter, "--format", "{{.Names}}"]),
    tellEngine(engine, ["network", "ls", ...filter, "--format", "{{.Name}}"]),
  ]);
  return { containers: lines(containers), networks: lines(networks) };
}

/** Returns one line per removed item. Throws if anything remains. */
export async function removeFromEngine(engine: EngineAddress, runId: string): Promise<readonly string[]> {
  const removed = new Set<string>();
  const untilMs = performance.now() + REMOVE_WITHIN_MS;
  for (;;) {
    const { containers, networks } = await labelledInEngine(engine, runId);
    const names = [...containers, ...networks];
    if (names.length === 0) return [...removed];
    if (performance.now() > untilMs)
      throw new DrillError("environment", "docker", `the engine did not remove ${names.join(", ")} of run ${runId}`);
    // Networks last: Docker refuses to remove one that is in use.
    const done = await Promise.allSettled<unknown>(containers.map(async (name) => removeContainer(engine, name)));
    for (const name of networks)
      done.push(...(await Promise.allSettled([tellEngine(engine, ["network", "rm", name])])));
    for (const name of containers) removed.add(`container ${name}`);
    for (const name of networks) removed.add(`network ${name}`);
    if (done.some(({ status }) => status === "rejected")) await delay(POLL_INTERVAL_MS);
  }
}

export async function removeContainer(engine: EngineAddress, name: string): Promise<void> {
  await thaw(engine, name);
  await tellEngine(engine, ["rm", "--force", "--volumes", name]);
}

/** On cgroup v1, a container killed during exec can stay frozen and unremovable (opencontainers/runc#3803). */
async function thaw(engine: EngineAddress, name: string): Promise<void> {
  const id = await tellEngine(engine, ["inspect", "--format", "{{.Id}}", name]).catch(() => null);
  if (id === null) return;
  // The parent cgroup depends on the engine's settings.
  for await (const state of glob(`/sys/fs/cgroup/freezer/**/${id}/freezer.state`))
    await writeFile(state, "THAWED").catch(() => {});
}

function lines(text: string): readonly string[] {
  return text.split("\n").filter((line) => line !== "");
}

export interface RunNetwork {
  readonly name: string;
  readonly harnessAddress: string;
  /** Numbers start at 1. */
  address(number: number): string;
}

/** RFC 2544 reserves 198.18.0.0/15 for benchmarks. The private engine uses the upper half. */
const NETWORKS = "198.18";
const MAX_NODES = 250;
/** Other runs may already use some subnets. */
const TRIES = 20;

export interface RunNetworkOptions {
  readonly name: string;
  /** No route to the outside. */
  readonly isInternal: boolean;
}

export async function makeRunNetwork(
  engine: EngineAddress,
  runId: string,
  { isInternal, name }: RunNetworkOptions,
): Promise<RunNetwork> {
  const label = `${RUN_LABEL}=${runId}`;
  for (let attempt = 1; ; attempt++) {
    // Not seeded, so that concurrent runs with the same seed do not collide.
    const base = `${NETWORKS}.${randomInt(256)}`;
    const subnet = ["--subnet", `${base}.0/24`, "--gateway", `${base}.254`];
    try {
      await tellEngine(engine, [
        "network",
        "create",
        ...(isInternal ? ["--internal"] : []),
        "--label",
        label,
        ...subnet,
        name,
      ]);
    } catch (error) {
      if (attempt < TRIES && /overlap/i.test(messageOf(error))) continue;
      throw error;
    }
    return {
      name,
      harnessAddress: `${base}.254`,
      address: (number) => {
        if (number > MAX_NODES)
          throw new DrillError("harness", "provision", `${MAX_NODES} nodes have an address already`);
        return `${base}.${number}`;
      },
    };
  }
}
