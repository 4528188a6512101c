/** Decides whether a run gets secrets from outside the repository. Such a run stores little of its steps' output. */
import { lstatSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { tryOr } from "../../core/index.ts";
import { demandedPrograms } from "../../drill/phases/index.ts";
import type { SecretSource } from "../../ledger/index.ts";
import { filesIn, sourcesOf } from "../../runbook/index.ts";
import { ANSIBLE_PROGRAM } from "../../sandbox/programs/index.ts";
import type { PreparedRun } from "./prepare-run.ts";

type Run = Pick<PreparedRun, "drill" | "runbook">;

/** Begins an encrypted file, and the value of a `!vault`. */
const VAULT_HEADER = "$ANSIBLE_VAULT;";

/** The ways in which secrets can reach this run's steps. */
export function secretSourcesOf(run: Run): readonly SecretSource[] {
  const sources: SecretSource[] = [];

  if (run.runbook?.decisions?.secrets?.length) sources.push("plan-secrets");
  if (mayOpenVault(run)) sources.push("vault");
  if (run.drill.allowOutside) sources.push("external-network");
  return sources;
}

/** A password can reach Ansible by a flag, a variable, a prompt or any of its configuration files. So look for the vault. */
function mayOpenVault(run: Run): boolean {
  if (!demandedPrograms(run.drill, run.runbook).includes(ANSIBLE_PROGRAM)) return false;

  for (const content of contentsGivenTo(run)) {
    if (content.includes(VAULT_HEADER)) return true;
  }
  return false;
}

/** The texts and files that the machines get from the user. */
function* contentsGivenTo({ drill, runbook }: Run): Generator<Buffer | string> {
  const { installers = [], platform, siteSetup, trackedFiles } = drill;
  if (runbook !== null) yield* sourcesOf(runbook);

  for (const code of [...(runbook?.code ?? []), ...(siteSetup ? [siteSetup] : []), ...installers]) {
    yield JSON.stringify([code.args, code.env, code.vars]);
    if (code.form === "function") continue;

    for (const path of filesIn(code.root)) yield readRegularFile(path);
  }

  if (trackedFiles !== undefined) {
    for (const path of trackedFiles.paths) yield readRegularFile(join(trackedFiles.root, path));
  }
  for (const host of platform.site?.hosts ?? []) {
    for (const { content } of Object.values(host.files)) yield Buffer.from(content);
  }
}

/** A machine gets a link as a link, and does not get a file that cannot be read. */
function readRegularFile(path: string): Buffer | string {
  return tryOr(() => (lstatSync(path).isFile() ? readFileSync(path) : ""), "");
}
