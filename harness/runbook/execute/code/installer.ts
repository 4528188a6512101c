/** Runs one script or playbook of a site's `install`, in the same way as one that is a runbook. */
import { join } from "node:path";
import type { RunContext } from "../../../core/index.ts";
import type { Recorder } from "../../../ledger/index.ts";
import type { QuorumObserver, StepListener, Target } from "../execute-options.ts";
import { executeRunbook } from "../execute.ts";
import { openRunbook } from "./open.ts";
import type { BoundCode } from "./runner.ts";

/** Where an installer runs, and who learns of its steps. */
export interface InstallerOptions extends StepListener, Pick<Target, "cluster"> {
  readonly run: RunContext;
  /** Gets the steps, the skipped plays and the reboots. They do not belong in a drill's ledger. */
  readonly recorder: Recorder;
  /** A folder for the steps' output, of which no report gets a copy. A step's `outputFile` is relative to it. */
  readonly outputFolder: string;
  /** The names of the variables that the site gives to all shells. */
  readonly siteVariables: readonly string[];
  /** Lets a script begin on the next machine while its first member waits for the others. */
  readonly quorum: QuorumObserver;
}

/**
 * Returns once every machine that the installer has rebooted is back.
 * @returns whether the script or playbook has exited with 0.
 * @throws the run's abort reason.
 */
export async function runInstaller(code: BoundCode, options: InstallerOptions): Promise<boolean> {
  const { cluster, onStepStart, outputFolder, quorum, recorder, siteVariables } = options;
  const folder = join(outputFolder, "output");
  const run = { ...options.run, evidenceDir: folder, workDir: folder };

  const { file, part, text } = code;
  const unopened = { file, text, sha256: "", steps: [], unset: [], code: [code], siteVariables, onStepStart };
  await using runbook = await openRunbook(unopened, { run });

  return await executeRunbook({ runbook, part, cluster, bindings: [], variant: null, quorum, recorder, run });
}
