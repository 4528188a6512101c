/** Turns freshly installed machines into a site that a drill can load. */
import { DrillError } from "../../../core/index.ts";
import type { Site } from "../../site/index.ts";
import type { BlankMachines } from "../start-cluster.ts";

/**
 * Waits for a healthy cluster, and writes `FOLDER/site` and a client's certificate.
 * @throws DrillError `environment` that says why, if the installer has left no healthy cluster that a drill supports.
 */
export async function captureInstallation(_machines: BlankMachines, _site: Site, _folder: string): Promise<void> {
  await Promise.resolve();
  throw new DrillError("environment", "setup", "installed machines cannot be captured yet");
}
