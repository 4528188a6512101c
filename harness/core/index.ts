/** Utilities that all other folders use. This folder imports nothing else from the project. */
export * from "./clock.ts";
export * from "./digest.ts";
export * from "./error.ts";
export * from "./exec.ts";
export * from "./input.ts";
export * from "./outcome.ts";
export * from "./own-folder.ts";
export * from "./run-context.ts";
export * from "./secrets.ts";

/** Caches a pure function's result per argument object, in a WeakMap. Callers must not modify the argument. */
export function memoize<K extends object, V>(compute: (key: K) => V): (key: K) => V {
  const cache = new WeakMap<K, V>();
  return (key) => {
    if (!cache.has(key)) cache.set(key, compute(key));
    return cache.get(key) as V;
  };
}

/** The values without repeats, in the order of their first occurrence. */
export function unique<T>(values: Iterable<T>): T[] {
  return [...new Set(values)];
}

/** A count with its noun: "1 time", "2 times". */
export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
