/**
 * With `--interrupt`: searches the machines' files for the values that the clients wrote. A runbook that stops half way
 * leaves no cluster to ask, and its data may be anywhere: in a snapshot, a moved folder or an archive.
 */
import { runOn, type MachineDriver } from "../machine/index.ts";
import { valuePatternOf } from "../workload/index.ts";
import { withWorkers, type Context } from "./stage.ts";

export interface CopyWatcher {
  /** Searches all machines. Never throws. */
  readonly look: () => Promise<void>;
  /** Searches once more, and records which writes have lost their last copy. Does nothing before the first `look`. */
  record(): Promise<void>;
}

/** The ids of the operations whose values a file holds. Null if it is compressed or encrypted. */
type Files = ReadonlyMap<string, readonly number[] | null>;

const SEARCH_TIMEOUT_MS = 120_000;
/** Nothing waits longer for a machine that the fault has frozen. */
const ANSWER_TIMEOUT_MS = 2000;
/** The kernel's clock for file times is coarse. */
const CLOCK_MARGIN_MS = 50;

/**
 * Lists the files that have changed since the clients began, by inode, so that a move costs no new search. Reads those
 * that have changed since the last search. gzip cannot shrink what is compressed or encrypted.
 */
const script = (pattern: string, sinceUnixMs: number, readSinceUnixMs: number): string => String.raw`
read_files='for file; do
  stat -c "read %d:%i" "$file" || continue
  show() { gzip -cdf <"$file"; }
  show | grep -aozE "${pattern}" | tr "\0" "\n" | grep . && continue
  size=$(show | head -c 16384 | wc -c)
  [ $size -lt 1024 ] || [ $(show | head -c 16384 | gzip -1 | wc -c) -lt $((size * 85 / 100)) ] || echo opaque
done'
type find stat gzip grep tr head wc >/dev/null
LC_ALL=C find / /usr/local \( -path /proc -o -path /sys -o -path /usr \) -prune -o -type f -size +0 \
  -newerct @${(sinceUnixMs - CLOCK_MARGIN_MS) / 1000} -printf 'file %D:%i\n' \
  -newerct @${(readSinceUnixMs - CLOCK_MARGIN_MS) / 1000} -exec sh -c "$read_files" sh {} + 2>/dev/null || true`;

/** Call this before the clients begin. */
export function watchCopies({ cluster, ledger, run }: Pick<Context, "cluster" | "ledger" | "run">): CopyWatcher {
  const machines = [cluster.workstation, ...withWorkers(cluster).nodes.map(({ machine }) => machine)];
  const sinceUnixMs = Date.now();
  const lastByMachine = new Map<MachineDriver, { readonly files: Files; readonly unixMs: number }>();
  const searches: { readonly fromMs: number; readonly untilMs: number; readonly unread: readonly string[] }[] = [];
  const lastSearchByOperation = new Map<number, number>();

  const searchMachine = async (machine: MachineDriver): Promise<Files> => {
    const [last, unixMs] = [lastByMachine.get(machine), Date.now()];
    await runOn(machine, ":", { ...run, timeoutMs: ANSWER_TIMEOUT_MS });
    const command = script(valuePatternOf(run.runId), sinceUnixMs, last?.unixMs ?? sinceUnixMs);
    const output = await runOn(machine, command, { ...run, timeoutMs: SEARCH_TIMEOUT_MS });
    const files = new Map(output.match(/(?<=^file ).+/gm)?.map((inode) => [inode, last?.files.get(inode)]));
    for (const part of output.split(/^read /m).slice(1)) {
      const operations = [...part.matchAll(/\/(\d+)\//g)].map(([, id]) => Number(id));
      files.set(part.slice(0, part.indexOf("\n")), /^opaque$/m.test(part) ? null : operations);
    }
    const known = new Map([...files].flatMap(([inode, ids]) => (ids === undefined ? [] : [[inode, ids] as const])));
    lastByMachine.set(machine, { files: known, unixMs });
    return known;
  };

  const search = async (): Promise<void> => {
    const fromMs = run.clock.nowMs();
    const unread = machines.map(async (machine) => {
      const files = await searchMachine(machine).catch(() => null);
      if (files === null) return [`${machine.name} could not be searched`];
      for (const ids of files.values()) for (const id of ids ?? []) lastSearchByOperation.set(id, searches.length);
      return [...files.values()].includes(null) ? [`${machine.name} has a compressed or encrypted file`] : [];
    });
    searches.push({ unread: (await Promise.all(unread)).flat(), fromMs, untilMs: run.clock.nowMs() });
  };

  let queue: Promise<void> | undefined;
  const look = async (): Promise<void> => (queue = (queue ?? Promise.resolve()).then(search));
  return {
    look,
    record: async () => {
      if (queue === undefined) return;
      await look();
      run.signal.throwIfAborted();
      const destroyed = [...Map.groupBy(lastSearchByOperation, ([, index]) => index)].flatMap(([index, pairs]) => {
        const [seen, gone] = searches.slice(index);
        return seen && gone
          ? { seenAtMs: seen.fromMs, goneAtMs: gone.untilMs, operations: pairs.map(([id]) => id) }
          : [];
      });
      // The volumes of pods are out of reach, and a backup elsewhere says nothing about them.
      const found = machines.every((machine) => machine.commandPrefix !== undefined) ? lastSearchByOperation.size : 0;
      ledger.record({
        kind: "copies",
        atMs: run.clock.nowMs(),
        found,
        destroyed,
        unread: searches.at(-1)?.unread ?? [],
      });
    },
  };
}
