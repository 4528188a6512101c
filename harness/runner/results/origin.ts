/** Finds what the ledger needs so that somebody can repeat the run. */
import { resolve } from "node:path";
import { isInside, tryOr } from "../../core/index.ts";
import type { LedgerHeader } from "../../ledger/index.ts";
import { mapSnapFiles } from "../with-values.ts";
import { hasUncommittedChanges, headCommitOf } from "../git/changes.ts";
import type { RunRequest } from "../request.ts";
import { rerunCommandOf } from "./rerun-command.ts";

const HIDDEN_PATH = "PATH";

/** Undefined if the drill or the runbook is not the project's current one, as in `compare`. */
export function findOrigin(request: RunRequest, cwd: string): LedgerHeader["origin"] {
  const rerunCommand = rerunCommandOf(withoutPrivatePaths(request, cwd), cwd);
  if (rerunCommand === undefined) return undefined;

  const commit = headCommitOf(cwd);
  if (commit === undefined) return { git: null, rerunCommand };

  const git = tryOr(() => ({ commit, hasChanges: hasUncommittedChanges(cwd, request.out) }), null);
  return { git, rerunCommand };
}

/** A report is shared, so it names neither the backup nor a file outside the project. */
function withoutPrivatePaths(request: RunRequest, cwd: string): RunRequest {
  const { data, load } = request;
  const hiddenFile = resolve(cwd, HIDDEN_PATH);
  const isLoadOutside = load !== undefined && !isInside(cwd, load);

  const values = mapSnapFiles(request.with ?? {}, (file) => (isInside(cwd, file) ? file : hiddenFile));

  return { ...request, data: data && hiddenFile, load: isLoadOutside ? hiddenFile : load, with: values };
}
