/** What etcd's and systemd's tools print after a change. This tells which of several steps has made that change. */
import { z } from "zod";

export const confirmation = z.enum([
  "member-added",
  "member-removed",
  "member-changed",
  "auth-changed",
  "auth-disabled",
  "keys-deleted",
  "compacted",
  "defragmented",
  "unit-stale",
]);
/** A known message in a step's output. */
export type Confirmation = z.infer<typeof confirmation>;

const PATTERNS: Readonly<Record<Confirmation, RegExp>> = {
  "member-added": /Member +\w+ added/,
  "member-removed": /Member +\w+ removed/,
  "member-changed": /Member +\w+ updated/,
  "auth-changed": /^(?:Authentication \w+|(?:User|Role) \S+ (?:deleted|updated))$/m,
  "auth-disabled": /Authentication Disabled/,
  // `etcdctl del` prints only how many keys it has deleted.
  "keys-deleted": /^[1-9]\d*$/m,
  compacted: /compacted revision/,
  defragmented: /Finished defragmenting/,
  // systemctl's warning (src/systemctl/systemctl-util.c).
  "unit-stale": /changed on disk/,
};

/** From the log of etcdutl/snapshot/v3_snapshot.go. Ansible escapes the quotes. */
const RESTORED_FILE = /"path\\?": ?\\?"([^"\\]+)/g;

/** The fields of a step that tell what it has printed. */
interface PrintingStep {
  readonly outputTail: string;
  readonly confirmations?: readonly Confirmation[];
  readonly restoredPath?: string;
}

/** The known messages that the step has printed, also if its output was left out. */
export function confirmationsOf({ confirmations, outputTail }: PrintingStep): readonly Confirmation[] {
  return confirmations ?? confirmation.options.filter((name) => PATTERNS[name].test(outputTail));
}

/** The path of the snapshot that the step has restored, or tried to. Undefined if its output does not name one. */
export function restoredPathOf({ outputTail, restoredPath }: PrintingStep): string | undefined {
  return restoredPath ?? [...outputTail.matchAll(RESTORED_FILE)].at(-1)?.[1];
}
