import type { Runbook } from "../runbook.ts";
import { openFunction } from "./function.ts";
import { openPlaybook } from "./playbook.ts";
import type { OpenOptions } from "./runner.ts";
import { openScript } from "./script.ts";

const OPEN_BY_FORM = { script: openScript, playbook: openPlaybook, function: openFunction };

/**
 * Makes the runbook's code ready to be executed. Call it before the cluster starts.
 * @throws DrillError `environment` if the code cannot be loaded.
 */
export async function openRunbook(runbook: Runbook, options: OpenOptions): Promise<Runbook & AsyncDisposable> {
  await using cleanup = new AsyncDisposableStack();
  const runners: Runbook["runners"] = {};

  for (const code of runbook.code ?? []) {
    const run = await OPEN_BY_FORM[code.form](code, options, cleanup);
    runners[code.part] = { code, run, stepCount: 0 };
  }

  const resources = cleanup.move();
  return { ...runbook, runners, [Symbol.asyncDispose]: async () => resources.disposeAsync() };
}
