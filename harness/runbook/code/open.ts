import { globSync, readFileSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { secretsIn, tryOr } from "../../core/index.ts";
import type { Runbook } from "../runbook.ts";
import { NOT_COPIED, type Code } from "./code.ts";
import { openFunction } from "./function.ts";
import { openPlaybook } from "./playbook.ts";
import type { OpenOptions } from "./runner.ts";
import { openScript } from "./script.ts";

const OPEN_BY_FORM = { script: openScript, playbook: openPlaybook, function: openFunction };

/**
 * Makes the runbook's code ready to be followed. Call it before the cluster starts.
 * @throws DrillError `environment` if the code cannot be loaded.
 */
export async function openRunbook(runbook: Runbook, options: OpenOptions): Promise<Runbook & AsyncDisposable> {
  await using cleanup = new AsyncDisposableStack();
  const runners: Runbook["runners"] = {};
  for (const code of runbook.code ?? [])
    runners[code.part] = { code, stepCount: 0, run: await OPEN_BY_FORM[code.form](code, options, cleanup) };
  const secrets = secretsIn([runbook.text, ...(runbook.code ?? []).flatMap(textsOf)].join("\n"));
  const resources = cleanup.move();
  return { ...runbook, runners, secrets, [Symbol.asyncDispose]: async () => resources.disposeAsync() };
}

/** Where code keeps its variables. */
const VARIABLE_FILES = ["{,*/}{*.sh,*.env,.env,*.ts}", "**/{group_vars,host_vars,vars,defaults}/**"];

/** The code's text, and that of up to 200 small files beside it. */
function textsOf({ root, text }: Code): readonly string[] {
  const paths = globSync(VARIABLE_FILES, { cwd: root, exclude: (path) => NOT_COPIED.test(basename(path)) });
  const read = (path: string): string => (statSync(path).size < 64_000 ? readFileSync(path, "utf8") : "");
  return [text, ...paths.slice(0, 200).map((path) => tryOr(() => read(join(root, path)), ""))];
}
