/** Stops all dqlite members and corrupts one member's files, so the operator must work out which folder to trust. */
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { formatMs, type DrillError } from "../core/index.ts";
import type { ClusterNode } from "../system/index.ts";
import { clientWrites, FILLER, FILLER_KEY, fillStore, untilClientsWrote } from "./client-writes.ts";
import { defineFault, type Observation, type FaultContext, type Fault } from "./define-fault.ts";
import { writtenBytes } from "./member-files.ts";
import { processesGone } from "./probes.ts";
import { endMember, failed, startAll, type Ending } from "./steps.ts";
import {
  damageStore,
  damageWords,
  partsOf,
  storeFilesOf,
  storeFolderOf,
  undoneByCopy,
  type MemberSpecificFile,
  type DamageParts,
  type StoreDamage,
  type StoreFile,
} from "./store-damage.ts";
import { chooseTarget, membersOf, targetWords, type SingleTarget } from "./targets.ts";

export interface DamagedWhileDownOptions {
  /** Whose files are damaged. */
  readonly target: SingleTarget;
  readonly damage: StoreDamage;
  /** A graceful stop closes the open segments. */
  readonly endsBy: Ending;
  /**
   * Keeps writing until the damage would survive unpacking another member's folder over it (`undoneByCopy`). Otherwise that is
   * down to chance. Default: false.
   */
  readonly outlastsCopy?: boolean;
  /** Restarts all members after this duration. Default: never. */
  readonly lasts?: { readonly forMs: number };
}

const SYMPTOMS = {
  byte: { name: "has-other-content", words: "other content" },
  missing: { name: "is-gone", words: "gone" },
  truncated: { name: "is-shorter", words: "shorter" },
} as const;

/** Stops all members, corrupts one, and restarts them if `lasts` is set. */
export function damagedWhileDown(options: DamagedWhileDownOptions): Fault {
  const { damage, endsBy, lasts = null, outlastsCopy = false, target } = options;
  const { file, how } = partsOf(damage);
  // Closed segments and snapshots only exist after many writes.
  const takesMany = file !== "open-segment" && file !== "metadata";
  const apart = outlastsCopy ? ", in a file that a copy of another member's would neither replace nor outrank" : "";
  const then = lasts === null ? "" : `; after ${formatMs(lasts.forMs)} all are started`;
  return defineFault({
    id: `damaged-while-down-${damage}`,
    effect: `all members are ${endsBy}, and of ${targetWords(target)} of them ${damageWords(damage)}${apart}${then}`,
    choose: (context) => {
      const chosen = chooseTarget(target, context);
      return { ...chosen, nodes: membersOf(context.cluster), files: comparedFiles(damage, chosen.node) };
    },
    touches: ({ node, nodes }) => [
      ...nodes.map(({ name, process }) => `${name}: ends ${process} (${endsBy})`),
      `${node.name}: damages its store (${damageWords(damage)})`,
      ...(takesMany ? [`writes keys below ${FILLER_KEY}`] : []),
    ],
    inject: async ({ files, node, nodes }, context) => {
      const others = nodes.filter((one) => one !== node);
      const undone = async (): Promise<string | null> =>
        outlastsCopy ? undoneByCopy(file as MemberSpecificFile, node, others) : null;
      if (takesMany) await writeBefore(nodes, undone, context);
      await Promise.all(nodes.map(async (one) => endMember(one, endsBy, context)));
      const still = await undone();
      if (still !== null) throw cutAlike(still);
      await files.remember();
      await damageStore(damage, node);
    },
    lasts,
    lift: async ({ nodes }) => startAll(nodes),
    symptoms: {
      "target-processes-are-gone": processesGone,
      [`${file}-${SYMPTOMS[how].name}`]: async ({ files }) => files.look(),
    },
  });
}

/** Written after the filler, so that the log's tail holds workload data. */
const CLIENT_WRITES = 40;
/** Extra filler per round, under half an 8 MiB segment. */
const WRITES_MORE = 300;
/** Some five snapshots more: with two followers each has the later one half the time. */
const ROUNDS_MORE = 16;

/** @param undone why a copy would still repair the damage, or null. */
async function writeBefore(
  members: readonly ClusterNode[],
  undone: () => Promise<string | null>,
  context: FaultContext,
): Promise<void> {
  using clients = clientWrites(context);
  for (let round = 0; ; round++) {
    await fillStore(round === 0 ? FILLER.writes : WRITES_MORE, members, context);
    let why = await undone();
    // Waiting for client writes lets the other members finish their pending files.
    if (why === null) {
      await untilClientsWrote(CLIENT_WRITES, clients, context);
      why = await undone();
    }
    if (why === null) return;
    if (round === ROUNDS_MORE) throw cutAlike(why);
  }
}

function cutAlike(seen: string): DrillError {
  const why = "a copy of another member's folder would take the damage away by itself";
  return failed(`${seen}, however much was written: ${why}. Try another seed`);
}

/** A member's files, compared with how they were. */
export interface ComparedFiles {
  /** Takes the baseline. Call it after the member stops and before the damage. */
  remember(): Promise<void>;
  look(): Promise<Observation>;
}

/** Looks for one damage to the files of a member. */
export function comparedFiles(damage: StoreDamage, node: ClusterNode): ComparedFiles {
  const { file, how } = partsOf(damage);
  let whole: Files | null = null;
  return {
    remember: async () => void (whole = await filesOf(node, file, null)),
    look: async () => {
      // Before the injection, compares two consecutive reads to catch unrelated changes.
      const before = whole ?? (await filesOf(node, file, null));
      const now = await filesOf(node, file, before);
      const hit = [...before].flatMap(([name, then]) => (isHit(how, then, now.get(name)) ? [name] : []));
      const of = `of ${before.size} (${[...before.keys()].join(", ")})`;
      return { seen: hit.length > 0, detail: `${hit.join(", ") || "none"} ${of}: ${SYMPTOMS[how].words}` };
    },
  };
}

interface FileState {
  readonly bytes: number;
  /** Length of the immutable prefix. */
  readonly writtenBytes: number;
  /** Hash of that prefix. */
  readonly hash: string;
}

type Files = ReadonlyMap<string, FileState>;

/** Hashes only the prefixes known from the baseline. */
async function filesOf(node: ClusterNode, file: StoreFile, before: Files | null): Promise<Files> {
  const files = new Map<string, FileState>();
  for (const name of await storeFilesOf(node, file)) {
    const content = await readFile(join(storeFolderOf(node), name));
    const written = before?.get(name)?.writtenBytes ?? writtenBytes(content);
    const hash = createHash("sha256").update(content.subarray(0, written)).digest("hex");
    files.set(name, { bytes: content.length, writtenBytes: written, hash });
  }
  return files;
}

function isHit(how: DamageParts["how"], then: FileState, now: FileState | undefined): boolean {
  if (now === undefined) return how === "missing";
  if (now.bytes !== then.bytes) return how === "truncated" && now.bytes < then.bytes;
  return how === "byte" && now.hash !== then.hash;
}
