import { isBelow, type Difference } from "../../../changes/index.ts";
import { unique } from "../../../../core/index.ts";
import { entriesOf, listHosts } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { blameSideEffects, sideEffectsOf } from "../../facts/side-effects.ts";
import { membersOf } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { SECURITY } from "../sources.ts";

export const openToOthers: Mistake = {
  id: "open-to-others",
  source: SECURITY,
  isSideEffect: true,

  find(run) {
    const sideEffects = sideEffectsOf(run, "key-readable", "data-readable", "file-writable");
    if (sideEffects.length === 0) return undefined;

    const commandsOn = (node: string): string => {
      const remedies = sideEffects.filter((other) => other.node === node).map((other) => remedyOf(run, other));
      return unique(remedies).join("; ");
    };
    const nodes = unique(sideEffects.flatMap(({ node }) => node ?? []));
    const remedies = [...Map.groupBy(nodes, commandsOn)].map(
      ([commands, group]) => `run ${commands} on ${listHosts(run.ledger, group)}`,
    );
    // A later step may need that access, or give it again.
    const fix = `at the end, ${remedies.join(", then ")}.`;

    return {
      ...blameSideEffects(sideEffects),
      action: "gave other users access.",
      fix: sideEffects.some((sideEffect) => wasShared(run, sideEffect)) ? undefined : fix,
    };
  },
};

/** Whether a user besides root and the member's could read the file before the fault. The fix would lock that user out. */
function wasShared({ ledger }: FailedRun, { node, path }: Difference): boolean {
  const before = entriesOf(ledger, "machine-state").find((state) => state.node === node && state.when === "before");
  const readers = before?.readableSecrets?.find((secret) => secret.path === path)?.users ?? [];

  return readers.some((user) => user !== before?.user);
}

function remedyOf(run: FailedRun, { kind, name, node, path = name }: Difference): string {
  if (kind === "file-writable") return `chmod go-w ${path}`;

  const member = membersOf(run).find((other) => other.node === node);
  const state = member?.start ?? member?.before;
  if (kind === "data-readable") {
    if (!state?.data || !isBelow(path, state.data.path)) return `chmod go-rwx ${path}`;

    // chmod does not lock out the directory's owner, so the fix may have to change the owner too.
    const { owner, path: folder } = state.data;
    const hasOtherOwner = state.user === "root" && owner !== null && owner !== "root";
    return `${hasOtherOwner ? `chown -R root ${folder}; ` : ""}chmod go-rwx ${folder}`;
  }

  // The member may have read its key through the access that goes away.
  const isInUse = state?.tlsFiles.some((file) => file.path === path);
  return isInUse ? `chown ${state?.user} ${path}; chmod 600 ${path}` : `chmod 600 ${path}`;
}
