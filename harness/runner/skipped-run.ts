/** Skips drills that need a capability the host lacks. A skipped drill gets a run folder, but never passes. */
import { join } from "node:path";
import { requiredCapabilities } from "../cluster/index.ts";
import { DrillError, unique } from "../core/index.ts";
import type { Drill } from "../drill/index.ts";
import type { ControlPlan } from "../ledger/index.ts";
import type { AbsentCapability, Capability } from "../machine/index.ts";
import { makeRunFolder, newRunId, RECORD_FILE, writeAtomically } from "./run-folder.ts";

/** A drill that was not run, and why. */
export interface SkippedRun {
  readonly drillId: string;
  /** Which control experiment this was (e.g. `no-fault`: the drill without its fault), or `none` for a normal run. */
  readonly control: ControlPlan["kind"];
  readonly seed: number;
  readonly reason: string;
}

/** Signals that the drill cannot run without Docker. */
export class NeedsContainersError extends DrillError {}

type NeedyDrill = Pick<Drill, "allowOutside" | "fault" | "needs" | "platform">;

/** Lists the capabilities that a drill, its fault and its cluster need. */
export function needsOf({ allowOutside, fault, needs, platform }: NeedyDrill): readonly Capability[] {
  const networkNeeds: readonly Capability[] = allowOutside ? ["outside-network"] : [];
  return unique([...(fault.needs ?? []), ...(needs ?? []), ...requiredCapabilities(platform), ...networkNeeds]);
}

/**
 * Skips the drill if it needs a capability that is missing here (`unsupportedHere`).
 * @throws NeedsContainersError if Docker has the capability, i.e. it is not in `unsupportedInDocker`.
 * @throws DrillError `skipped` otherwise.
 */
export function skipUnlessCapable(
  drill: NeedyDrill,
  unsupportedHere: readonly AbsentCapability[],
  unsupportedInDocker: readonly AbsentCapability[] = unsupportedHere,
): void {
  const isNeeded = ({ capability }: AbsentCapability): boolean => needsOf(drill).includes(capability);
  const unmetNeeds = unsupportedHere.filter(isNeeded);
  if (unmetNeeds.length === 0) return;
  const reasons = unmetNeeds.map(({ capability, reason }) => `${capability} (${reason})`).join(", ");
  const SkipErrorClass = unsupportedInDocker.some(isNeeded) ? DrillError : NeedsContainersError;
  throw new SkipErrorClass("skipped", "prepare", `missing prerequisites: ${reasons}`);
}

/**
 * Writes the record and the reports of a skipped run to a new run folder in `outDir`.
 * @throws DrillError `environment` if writing fails.
 */
export async function writeSkippedRun(outDir: string, skippedRun: SkippedRun): Promise<void> {
  const runId = newRunId(skippedRun.drillId);
  const { runDir } = makeRunFolder(outDir, runId);
  const { reason, ...run } = skippedRun;
  const { unstartedRun } = await import("../judge/index.ts");
  const record = unstartedRun(
    { ...run, version: null, outcome: "skipped", startedAt: new Date().toISOString() },
    reason,
  );
  writeAtomically(join(runDir, RECORD_FILE), `${JSON.stringify({ ...record, runId }, null, 2)}\n`);
  const { writeSkippedReports } = await import("../report/index.ts");
  await writeSkippedReports(runDir, { runId, ...skippedRun });
}
