/** `--resume`: the file in which a shard notes its runs, so that another process can continue it. */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { z } from "zod";
import { badInput, namesIn, tryOr } from "../../core/index.ts";
import { findDifferentOrigin, SHARD_ORIGIN, UNCHECKED_COMMIT, type ShardOrigin } from "../../analysis/judge/index.ts";
import type { RunOptions } from "../options.ts";
import { isRunId, suiteTimestamp, writeAtomically } from "./run-folder.ts";
import { ONE_NIGHT_MS, requireEmptyFolder } from "./shard.ts";

const JOURNAL_FILE = "journal.json";

const JOURNAL_ENTRY = z.strictObject({
  /** The same for all attempts at one run. */
  key: z.string(),
  runId: z.string().refine(isRunId),
  /** False until the run has ended without an interrupt. */
  isComplete: z.boolean(),
  /** The failures that the run's ledger does not record. */
  problems: z.array(z.string()),
});
type JournalEntry = z.infer<typeof JOURNAL_ENTRY>;

const JOURNAL = z.strictObject({
  origin: SHARD_ORIGIN,
  shardIndex: z.int(),
  startedAt: z.iso.datetime(),
  seed: z.int(),
  entries: z.array(JOURNAL_ENTRY),
});
type JournalContent = z.infer<typeof JOURNAL>;

export interface Journal extends Readonly<Pick<JournalContent, "seed" | "startedAt">> {
  /** What could not be checked about the earlier runs. */
  readonly warning: string | undefined;
  /** Oldest first. */
  attemptsAt(key: string): readonly JournalEntry[];
  /** Adds the entry, or replaces the one with its `runId`. */
  write(entry: JournalEntry): void;
}

/**
 * Opens the journal in `--out`, or starts one with the given seed.
 * @throws DrillError `usage` if the folder has results of anything but this shard of this command.
 */
export function openJournal(
  origin: ShardOrigin,
  options: RunOptions,
  { cwd, seed }: { readonly cwd: string; readonly seed: number },
): Journal {
  if (options.shard === undefined) throw badInput("--resume continues a shard. Add --shard, such as --shard 1/1.");

  const outDir = resolve(cwd, options.out);
  const file = join(outDir, JOURNAL_FILE);
  let content: JournalContent = {
    origin,
    shardIndex: options.shard.index,
    startedAt: new Date().toISOString(),
    seed,
    entries: [],
  };

  if (existsSync(file)) {
    content = readJournal(outDir, content);
    removeSuites(outDir);
  } else {
    requireEmptyFolder(outDir);
  }

  const save = (): void => writeAtomically(file, `${JSON.stringify(content, null, 2)}\n`);
  save();

  const lacksGit = origin.git === null || content.origin.git === null;
  return {
    warning: lacksGit && content.entries.length > 0 ? UNCHECKED_COMMIT : undefined,
    seed: content.seed,
    startedAt: content.startedAt,
    attemptsAt: (key) => content.entries.filter((entry) => entry.key === key),
    write(entry) {
      content.entries = [...content.entries.filter(({ runId }) => runId !== entry.runId), entry];
      save();
    },
  };
}

function readJournal(outDir: string, expected: JournalContent): JournalContent {
  const refusal = (reason: string): Error =>
    badInput(`Cannot resume ${outDir}, because ${reason}. To start again, use an empty --out directory.`);

  const stored = tryOr(() => JOURNAL.parse(JSON.parse(readFileSync(join(outDir, JOURNAL_FILE), "utf8"))), undefined);
  if (stored === undefined) throw refusal(`${JOURNAL_FILE} is damaged, or from another version of Drillbook`);

  const difference = findDifferentOrigin([stored.origin, expected.origin]);
  if (difference !== undefined) throw refusal(`that would combine runs with ${difference}`);
  if (stored.shardIndex !== expected.shardIndex) throw refusal(`it belongs to shard ${stored.shardIndex}`);

  if (Date.now() - Date.parse(stored.startedAt) > ONE_NIGHT_MS) {
    throw refusal(`it was started too long ago, at ${stored.startedAt}`);
  }

  const knownRunIds = new Set(stored.entries.map(({ runId }) => runId));
  const unknownRunId = namesIn(outDir).find((name) => isRunId(name) && !knownRunIds.has(name));
  if (unknownRunId !== undefined) throw refusal(`another command has added the run ${unknownRunId}`);

  return stored;
}

/** A shard has one suite, which is written again from all its runs. */
function removeSuites(outDir: string): void {
  for (const name of namesIn(outDir)) {
    if (suiteTimestamp(name) !== undefined) rmSync(join(outDir, name), { recursive: true });
  }
}
