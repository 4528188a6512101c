/** Takes over the installation that a worker has made for all drills of the command. */
import { cleanRun } from "../../sandbox/machine/index.ts";
import type { InstallClaim } from "../installations.ts";
import type { WorkerProcess } from "./worker-process.ts";

/**
 * Keeps what the worker has installed. Call it once the worker has finished.
 * @returns whether the drill can now start on that installation. If not, the worker's ledger is the drill's run.
 */
export async function keepInstallation(claim: InstallClaim, worker: WorkerProcess, runId: string): Promise<boolean> {
  const { installed } = worker.received;
  if (installed === undefined) return false;

  const { copies, entries, hasFailed } = installed;
  claim.complete({ folder: claim.folder, hasFailed, entries, copies, secrets: worker.secrets.list() });
  if (hasFailed) return false;

  // The drill's own worker registers the same run again.
  await cleanRun(runId);
  return true;
}
