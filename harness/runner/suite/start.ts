import { randomInt } from "node:crypto";
import type { ShardOrigin } from "../../analysis/judge/index.ts";
import type { CatalogueEntry } from "../load/catalogue.ts";
import { SEED_COUNT, type RunOptions } from "../options.ts";
import type { Journal } from "../results/journal.ts";

export interface CommandStart {
  /** The first seed. A shard that is resumed keeps the one that it started with. */
  readonly seed: number;
  /** Set for a shard. */
  readonly origin?: ShardOrigin;
  readonly journal?: Journal;
}

/** Finds out where a command starts. @throws DrillError `usage` if `--resume` does not fit the `--out` folder. */
export async function findStart(
  drills: readonly CatalogueEntry[],
  options: RunOptions,
  cwd: string,
): Promise<CommandStart> {
  const { resume, seed = randomInt(SEED_COUNT), shard } = options;
  if (!resume && shard === undefined) return { seed };

  const { originOf } = await import("../results/shard.ts");
  const origin = await originOf(drills, options, cwd);
  if (!resume) return { seed, origin };

  const { openJournal } = await import("../results/journal.ts");
  const journal = openJournal(origin, options, { cwd, seed });
  return { seed: journal.seed, origin, journal };
}
