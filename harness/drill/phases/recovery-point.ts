/** Finds out, before the runbook starts, which writes its recovery must keep. */
import type { MemberStatus, RecoveryPointEntry } from "../../ledger/index.ts";
import { initialMembersOf, storedRevisionOf, type RoleBinding } from "../../sandbox/store/index.ts";
import { WORKLOAD_PREFIX } from "../workload/index.ts";
import type { PhaseContext } from "./stage.ts";

type RecoveryPoint = Pick<RecoveryPointEntry, "reason"> & Partial<Pick<RecoveryPointEntry, "revision" | "values">>;

/** The timeout for reading the surviving member's keys. */
const READ_SURVIVOR_TIMEOUT_MS = 5000;

/** Determines which writes the recovery must preserve. If that cannot be determined, no write may be lost. */
export async function findRecoveryPoint(
  ctx: PhaseContext,
  statuses: readonly MemberStatus[],
  roles: readonly RoleBinding[],
): Promise<RecoveryPoint> {
  const { spec } = ctx;
  const { kind } = spec.recoveryPoint;
  if (kind === "everything") return { reason: "no acknowledged write may be lost" };
  if (kind === "nothing") return { revision: "0", reason: "the runbook promises to keep no data" };
  if (kind === "backup") return { reason: "a backup must hold all that was acknowledged before it began" };
  if (kind === "database") return readDatabases(ctx);

  const node = roles.find(({ role }) => role === "survivor")?.node ?? null;
  if (node === null) return { reason: "no survivor was found" };

  if (spec.store.unsupported.revisions === undefined) {
    const revision = statuses.find((status) => status.node === node)?.revision ?? null;
    if (revision === null) return { reason: "the survivor reported no revision" };
    return { revision, reason: "the survivor had committed and applied up to this revision when it was diagnosed" };
  }
  return recordSurvivorKeys(ctx, node);
}

/** The runbook may restore any member's database, so the oldest counts. */
function readDatabases({ cluster }: PhaseContext): RecoveryPoint {
  const { files } = cluster;
  const revisions = initialMembersOf(cluster).flatMap((node) => (files && storedRevisionOf(node, files)) ?? []);

  const [revision] = revisions.toSorted((a, b) => Number(BigInt(a) - BigInt(b)));
  if (revision === undefined) return { reason: "no database could be read" };
  return { revision, reason: "every readable database held this revision when the cluster was diagnosed" };
}

/** For a store without revisions: records the survivor's keys and values, which the recovery must preserve. */
async function recordSurvivorKeys({ cluster, ledger, run }: PhaseContext, node: string): Promise<RecoveryPoint> {
  const pages = cluster.scan(node, { prefix: WORKLOAD_PREFIX, marker: null, timeoutMs: READ_SURVIVOR_TIMEOUT_MS });
  let keys = 0;

  let page = await pages.next();
  while (page.done !== true) {
    keys += page.value.length;
    ledger.record({ kind: "recovery-point-keys", atMs: run.clock.nowMs(), node, items: page.value });
    page = await pages.next();
  }

  if (!page.value.complete) return { reason: `what the survivor holds could not be read: ${page.value.reason}` };
  return { values: { node, keys }, reason: "the survivor had these values when it was diagnosed" };
}
