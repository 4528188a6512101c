/** Which part of the drills: the `index`-th of `of`, counted from 1. */
export interface Shard {
  readonly index: number;
  readonly of: number;
}

/** Assigns drills to shards round-robin by 0-based position, which spreads a scenario's similar cases evenly. */
export function isOfShard(place: number, { index, of }: Shard): boolean {
  return place % of === index - 1;
}
