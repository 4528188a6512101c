import type { MemberView, RecoveryPointEntry } from "../ledger/index.ts";
import type { RoleBinding } from "../system/index.ts";
import { WORKLOAD_PREFIX } from "../workload/index.ts";
import type { Stage } from "./stage.ts";

type PointSeen = Pick<RecoveryPointEntry, "revision" | "because"> & Partial<Pick<RecoveryPointEntry, "values">>;

/** The survivor is otherwise idle. */
const READ_SURVIVOR_TIMEOUT_MS = 5000;

/** Records the recovery point before the runbook starts. If it is unknown, no loss is accepted. */
export async function recordRecoveryPoint(
  stage: Stage,
  views: readonly MemberView[],
  bindings: readonly RoleBinding[],
): Promise<void> {
  const seen = await seek(stage, { views, bindings });
  stage.ledger.record({ kind: "recovery-point", atMs: stage.run.clock.nowMs(), values: null, ...seen });
}

async function seek(
  stage: Stage,
  { views, bindings }: { readonly views: readonly MemberView[]; readonly bindings: readonly RoleBinding[] },
): Promise<PointSeen> {
  const { recoveryPoint, store } = stage.plan;
  switch (recoveryPoint.kind) {
    case "everything":
      // Without a revision nothing lies beyond it.
      return { revision: null, because: "no acknowledged write may be lost" };
    case "nothing":
      return { revision: "0", because: "the runbook promises to keep nothing of before" };
    case "backup":
      return { revision: null, because: "a backup must hold all that was acknowledged before it began" };
    case "survivor-commit":
      return store.unsupported.revisions === undefined
        ? survivorCommit(views, bindings)
        : survivorHolds(stage, bindings);
  }
}

/** The revision that the survivor serves from what it has committed and applied. */
function survivorCommit(views: readonly MemberView[], bindings: readonly RoleBinding[]): PointSeen {
  const survivor = bindings.find((binding) => binding.role === "survivor")?.node ?? null;
  const revision = views.find((view) => view.node === survivor)?.revision ?? null;
  const because =
    revision === null
      ? "no survivor told its revision"
      : `${survivor} had committed and applied up to this revision when it was diagnosed`;
  return { revision, because };
}

/** A write is within the recovery point if the survivor has it or a later value of its key. */
async function survivorHolds({ cluster, ledger, run }: Stage, bindings: readonly RoleBinding[]): Promise<PointSeen> {
  const node = bindings.find((binding) => binding.role === "survivor")?.node ?? null;
  if (node === null) return { revision: null, because: "no survivor was found" };
  const parts = cluster.held(node, { prefix: WORKLOAD_PREFIX, marker: null, timeoutMs: READ_SURVIVOR_TIMEOUT_MS });
  let keys = 0;
  for (;;) {
    const part = await parts.next();
    if (part.done !== true) {
      keys += part.value.length;
      ledger.record({ kind: "recovery-point-held", atMs: run.clock.nowMs(), node, items: part.value });
    } else if (part.value.complete) {
      return { revision: null, values: { node, keys }, because: `${node} itself held this when it was diagnosed` };
    } else return { revision: null, because: `what ${node} holds could not be read: ${part.value.reason}` };
  }
}
