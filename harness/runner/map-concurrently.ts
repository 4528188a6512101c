/** A parallel map with a concurrency limit. */

/**
 * Maps `items` concurrently, keeping their order. Starts no new job once `shouldContinue` returns false or a job fails.
 * @throws the first error, after running jobs have finished.
 */
export async function mapConcurrently<Item, Result>(
  items: readonly Item[],
  maxConcurrentJobs: number,
  mapItem: (item: Item, index: number) => Promise<Result>,
  shouldContinue: () => boolean = () => true,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  const errors: unknown[] = [];
  const queue = items.entries();
  const drainQueue = async (): Promise<void> => {
    for (const [index, item] of queue) {
      if (errors.length > 0 || !shouldContinue()) return;
      results[index] = await mapItem(item, index);
    }
  };
  await Promise.all(
    Array.from({ length: maxConcurrentJobs }, async () => drainQueue().catch((error: unknown) => errors.push(error))),
  );
  if (errors.length > 0) throw errors[0];
  return results;
}
