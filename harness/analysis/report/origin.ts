/** The commit that a run has tested, and the command that repeats the run. */
import type { DrillResult } from "../judge/index.ts";
import type { Ledger } from "../../ledger/index.ts";

/** Each field is undefined if the ledger does not have it. */
interface Origin {
  /** For example `3f9c2a71b0de`, or `3f9c2a71b0de with uncommitted changes`. */
  readonly commit: string | undefined;
  readonly rerunCommand: string | undefined;
}

const COMMIT_CHARACTERS = 12;

/** Reads the origin from the ledger, so that it stays the same when the run is judged again. */
export function originOf({ header: { origin } }: Pick<Ledger, "header">, { isRecording }: DrillResult): Origin {
  // A replayed recording does not come from the user's project.
  if (origin === undefined || isRecording) return { commit: undefined, rerunCommand: undefined };

  const { git, rerunCommand } = origin;
  if (git === null) return { commit: undefined, rerunCommand };

  const commit = git.commit.slice(0, COMMIT_CHARACTERS);
  return { commit: git.hasChanges ? `${commit} with uncommitted changes` : commit, rerunCommand };
}
