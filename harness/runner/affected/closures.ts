/** Reads the variables that a function takes from the code around it. Only V8's inspector can see them. */
import { Session } from "node:inspector/promises";

interface Scope {
  /** Such as `Global`, `Module` or `Closure (name)`. */
  readonly description: string;
  readonly object: object;
}

/** Returns the values of the outer variables whose names occur in the function's code. */
export async function variablesUsedBy(closure: unknown, includesModule: boolean): Promise<Record<string, unknown>> {
  const words = new Set(String(closure).match(/[\p{ID_Continue}$]+/gu));
  const ignoredScopes = includesModule ? ["Global"] : ["Global", "Module"];

  const scopes = (await scopesOf(closure)).filter(({ description }) => !ignoredScopes.includes(description));
  const outermostFirst = scopes.toReversed().flatMap(({ object }) => Object.entries(object));
  return Object.fromEntries(outermostFirst.filter(([name]) => words.has(name)));
}

async function scopesOf(closure: unknown): Promise<readonly Scope[]> {
  // The inspector exchanges objects with this code only through a global variable.
  const exchange = { closure, scopes: [] };
  Object.assign(globalThis, { drillbookExchange: exchange });

  const session = new Session();
  session.connect();

  const { result } = await session.post("Runtime.evaluate", { expression: "drillbookExchange.closure" });
  const { internalProperties } = await session.post("Runtime.getProperties", { objectId: result.objectId ?? "" });
  await session.post("Runtime.callFunctionOn", {
    objectId: internalProperties?.find(({ name }) => name === "[[Scopes]]")?.value?.objectId,
    functionDeclaration: "function () { drillbookExchange.scopes = Array.from(this); }",
  });

  session.disconnect();
  return exchange.scopes;
}
