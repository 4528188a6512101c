/** Compares what the cluster held before the fault with each member after the recovery. Keeps only digests in memory. */
import { DrillError, messageOf } from "../../../core/index.ts";
import type { BackupFile, EntryOf, ReadBackPass } from "../../../ledger/index.ts";
import { generatedKeyCountFor, type Contents, type Item } from "../../../sandbox/store/index.ts";
import { currentMembers, type ObserverContext } from "../context.ts";
import { recordInspection } from "./inspection.ts";
import type { Observer } from "../observer.ts";

type Difference = EntryOf<"start-data-compared">["differences"][number];
type Items = Map<string, Item & { readonly expiresAtMs: number }>;

interface ChangedItem extends Pick<Difference, "change" | "kind"> {
  readonly name: string;
}

const MAX_NAMES = 3;
/** etcd reports a lease's time in whole seconds. */
const LEASE_MARGIN_MS = 2000;

/**
 * Writes the start data and reads all that the cluster holds. Does nothing if the store cannot tell, or nothing must
 * survive. The user's k6 script may change the user's keys, so with one only Drillbook's are compared.
 * @throws DrillError `environment` if the healthy cluster does not answer.
 */
export async function watchStartData(ctx: ObserverContext): Promise<Observer> {
  const { cluster, drill, hasLoad, ledger, spec, run } = ctx;
  const { contents } = cluster;
  const { clientPrefixes = [] } = spec;
  if (contents === undefined || spec.recoveryPoint.kind === "nothing") return {};

  const first = drill.platform.members[0] ?? "";
  const generatedCount = generatedKeyCountOf(ctx, contents);
  const refuse = (error: unknown): never => {
    run.signal.throwIfAborted();
    throw new DrillError("environment", "start data", messageOf(error));
  };

  const read = async (): Promise<Items> => {
    const items: Items = new Map();
    const sinceMs = run.clock.nowMs();
    for await (const item of contents.list(first)) {
      run.signal.throwIfAborted();
      if (hasLoad && ["key", "lease"].includes(item.kind) && !item.name.startsWith("drillbook/")) continue;
      items.set(idOf(item), { ...item, expiresAtMs: sinceMs + (item.ttlMs ?? Infinity) - LEASE_MARGIN_MS });
    }
    return withoutClientLeases(items, clientPrefixes);
  };

  const record = (items: Items): Items => {
    ledger.record({ kind: "start-data", atMs: run.clock.nowMs(), itemCount: items.size + generatedCount });
    return items;
  };

  await contents.write(first).catch(refuse);
  let expected = record(await read().catch(refuse));
  const knownIds = new Set(expected.keys());

  let prepared: Items | undefined;
  const afterBackup = async (): Promise<void> => {
    const fromMs = run.clock.nowMs();
    prepared = await read().catch(refuse);
    recordInspection(ctx, fromMs);

    for (const id of prepared.keys()) knownIds.add(id);
  };

  let backups: readonly BackupFile[] = [];
  const subscription = ledger.subscribe((entry) => {
    if (entry.kind === "backups") backups = entry.files;
  });

  /** Takes in what the steps before the fault have set up or removed. By now, their backups have been read. */
  const beforeFault = (): void => {
    if (prepared === undefined) return;

    // An item that was written after the backup may be lost.
    if (spec.recoveryPoint.kind === "backup") {
      for (const [id, item] of prepared) {
        const isBackedUp = isKept(expected.get(id), item, clientPrefixes) || predatesBackups(item, backups);
        if (!isBackedUp) prepared.delete(id);
      }
    }
    expected = record(prepared);
  };

  const differencesOn = async (node: string): Promise<Difference[]> => {
    const differences = new Differences();
    differences.add(await changedItemsOf(ctx, contents.list(node), expected, knownIds));

    // `list` has waited for the member to catch up.
    for await (const keys of contents.checkGenerated?.(node, generatedCount) ?? []) {
      run.signal.throwIfAborted();
      differences.add(keys.map((key) => withAllowance({ ...key, kind: "key" }, drill.mayDelete)));
    }
    return differences.list();
  };

  const compareMember = async (node: string, pass: ReadBackPass): Promise<void> => {
    const result = await differencesOn(node).then(
      (differences) => ({ differences, reason: null }),
      (error: unknown) => ({ differences: [], reason: messageOf(error) }),
    );
    run.signal.throwIfAborted();
    ledger.record({ kind: "start-data-compared", atMs: run.clock.nowMs(), pass, node, ...result });
  };

  const compare = async (pass: ReadBackPass): Promise<void> => {
    for (const { name } of await currentMembers(ctx)) await compareMember(name, pass);
  };

  return {
    afterBackup,
    beforeFault,
    afterReadBack: async ({ isSteady }) => {
      if (isSteady) await compare("after-convergence");
    },
    afterRestart: async () => compare("after-restart"),
    [Symbol.asyncDispose]: async () => subscription[Symbol.dispose](),
  };
}

/** Zero behind an API server, where another observer checks the generated objects. */
function generatedKeyCountOf({ drill }: ObserverContext, contents: Contents): number {
  return contents.checkGenerated === undefined ? 0 : generatedKeyCountFor(drill.platform.data?.gigabytes ?? 0);
}

function idOf({ kind, name }: Item): string {
  return `${kind} ${name}`;
}

function isKeyBelow({ kind, name }: Pick<ChangedItem, "kind" | "name">, prefixes: readonly string[] = []): boolean {
  // A key's name has one character for each byte.
  return kind === "key" && prefixes.some((prefix) => name.startsWith(Buffer.from(prefix).toString("latin1")));
}

/** Another client's key only has to exist. Any other item must also be unchanged. */
function isKept(before: Item | undefined, after: Item, clientPrefixes?: readonly string[]): boolean {
  return before !== undefined && (before.state === after.state || isKeyBelow(after, clientPrefixes));
}

/** Whether the key got its value before every usable backup was taken. False if that is not known. */
function predatesBackups({ revision }: Item, backups: readonly BackupFile[]): boolean {
  const usable = backups.filter((file) => file.kind === "usable");
  if (revision === undefined || usable.length === 0) return false;

  return usable.every((backup) => BigInt(revision) <= BigInt(backup.revision));
}

/**
 * Leaves out the other clients' leases, and the keys that end with them. A lease without keys counts as theirs, because
 * a client gets its lease before it writes a key.
 */
function withoutClientLeases(items: Items, clientPrefixes: readonly string[]): Items {
  if (clientPrefixes.length === 0) return items;

  const otherItems = items.values().filter((item) => !isKeyBelow(item, clientPrefixes));
  const neededLeases = new Set(otherItems.map(({ lease }) => lease));

  const mayEnd = (item: Item): boolean => {
    if (item.kind === "lease") return !neededLeases.has(item.name);
    return item.lease !== undefined && isKeyBelow(item, clientPrefixes);
  };
  return new Map(items.entries().filter(([, item]) => !mayEnd(item)));
}

async function changedItemsOf(
  { drill, run, spec }: ObserverContext,
  items: ReturnType<Contents["list"]>,
  expected: Items,
  knownIds: ReadonlySet<string>,
): Promise<readonly ChangedItem[]> {
  const changes = new Map<string, Difference["change"]>(expected.keys().map((id) => [id, "gone"]));
  const added: ChangedItem[] = [];

  for await (const item of items) {
    run.signal.throwIfAborted();
    if (item.kind === "user" && !knownIds.has(idOf(item))) added.push({ ...item, change: "added" });

    const before = expected.get(idOf(item));
    if (isKept(before, item, spec.clientPrefixes)) changes.delete(idOf(item));
    else if (before !== undefined) changes.set(idOf(item), "changed");
  }

  const changed: ChangedItem[] = [];
  for (const [id, change] of changes) {
    const item = expected.get(id);
    if (item === undefined || item.expiresAtMs <= run.clock.nowMs()) continue;

    changed.push(withAllowance({ kind: item.kind, name: item.name, change }, drill.mayDelete));
  }
  return [...changed, ...added];
}

function withAllowance(item: ChangedItem, mayDelete: readonly string[] | undefined): ChangedItem {
  return item.change === "gone" && isKeyBelow(item, mayDelete) ? { ...item, change: "allowed" } : item;
}

/** Counts items by their kind and change, and keeps only the first few names. */
class Differences {
  readonly #byGroup = new Map<string, Difference>();

  add(items: readonly ChangedItem[]): void {
    for (const { change, kind, name } of items) {
      const group = `${kind} ${change}`;
      const { count, names } = this.#byGroup.get(group) ?? { count: 0, names: [] };
      this.#byGroup.set(group, { kind, change, count: count + 1, names: [...names, name].slice(0, MAX_NAMES) });
    }
  }

  list(): Difference[] {
    return [...this.#byGroup.values()];
  }
}
