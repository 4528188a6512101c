/** A run writes its logs outside the reports folder, so that a CI job cannot upload them unredacted, even after a kill. */
import { join } from "node:path";
import { runSecrets } from "../../core/index.ts";
import type { RunFilter } from "../../ledger/index.ts";
import { copyRedacted, privateEvidenceDirOf } from "../../sandbox/machine/index.ts";
import type { WorkerRequest } from "../request.ts";
import { EVIDENCE_FOLDER } from "./run-folder.ts";

/**
 * Gives the report a redacted copy of the logs and the steps' output. Call it at the end, when all secrets are known.
 * @throws DrillError `environment` if a file cannot be copied.
 */
export async function publishEvidence(
  { runDir, runId }: Pick<WorkerRequest, "runDir" | "runId">,
  { hidesData }: RunFilter,
): Promise<void> {
  // The members' logs and the steps' output may quote the backup.
  if (hidesData) return;

  await copyRedacted(privateEvidenceDirOf(runId), join(runDir, EVIDENCE_FOLDER), runSecrets);
}
