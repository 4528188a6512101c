/**
 * Records how a drill calls Drillbook's API. A result such as that of `etcd({ auth: true })` keeps its options in
 * closures, so only the call shows them all.
 */

export interface Call {
  readonly name: string;
  readonly args: readonly unknown[];
}

/** The call that has made each object. Its methods lead to the call too, because a copy keeps them. */
export const callByResult: Map<unknown, Call> = new Map();

/** The API's functions, and those anywhere in a result, except the ones that the user has passed in. */
export const builtInFunctions: Set<unknown> = new Set();

/** Returns a module's exports, with functions that record their calls. */
export function recordCalls(api: object): object {
  const entries = Object.entries(api).map(([name, value]: [string, unknown]) => {
    if (typeof value !== "function") return [name, value];

    const recordingFunction = new Proxy(value, {
      // `folderOfCaller` skips this function by its name.
      apply: function callAndRecord(original, self, args: unknown[]): unknown {
        const result: unknown = Reflect.apply(original, self, args);
        recordResult(result, { name, args });
        return result;
      },
    });
    builtInFunctions.add(recordingFunction);
    return [name, recordingFunction];
  });

  return Object.fromEntries(entries) as object;
}

function recordResult(result: unknown, call: Call): void {
  const created = objectsIn(result).difference(objectsIn(call.args));
  const functions = [...created].filter((value) => typeof value === "function");
  for (const value of functions) builtInFunctions.add(value);

  // The drill itself is compared field by field, with its defaults.
  if (call.name === "defineDrill" || !created.has(result)) return;

  const methods = Object.values(result as object).filter((value) => functions.includes(value));
  for (const value of [result, ...methods]) callByResult.set(value, call);
}

function objectsIn(root: unknown): ReadonlySet<unknown> {
  const found = new Set([root]);

  for (const value of found) {
    if (typeof value === "object") Object.values(value ?? {}).forEach((child) => found.add(child));
  }
  return new Set(found.values().filter((value) => Object(value) === value));
}
