/** Turns any value of a drill into fields that can be compared. It knows no option by name, so it covers them all. */
import type { Fields } from "../../analysis/compare/index.ts";
import { runSecrets } from "../../core/index.ts";
import { builtInFunctions, callByResult, type Call } from "./record-calls.ts";

type Field = readonly [path: string, value: string | readonly string[]];

/** Flattens the values of one drill. */
export class Flattener {
  /** Whether a value is a function that does not come from Drillbook, such as a check. */
  hasUserFunction = false;
  readonly #roots: readonly string[];
  readonly #ancestors = new Set<unknown>();

  /** @param roots the directories that are removed from paths, because each version is in another one. */
  constructor(roots: readonly string[]) {
    this.#roots = roots;
  }

  fieldsOf(record: object): Fields {
    return Object.fromEntries(this.#properties("", record));
  }

  *#properties(prefix: string, record: object): Generator<Field> {
    for (const [name, value] of Object.entries(record)) {
      if (typeof value === "string") runSecrets.addVariables({ [name]: value });
      yield* this.#value(prefix + name, value);
    }
  }

  *#value(path: string, value: unknown): Generator<Field> {
    if (value === undefined || this.#ancestors.has(value)) return;

    this.#ancestors.add(value);
    const call = callByResult.get(value);

    if (isText(value)) yield [path, this.#text(value)];
    else if (call !== undefined) yield* this.#call(path, call);
    else if (typeof value === "function") yield [path, this.#function(value)];
    else yield* this.#object(path, value as object);

    this.#ancestors.delete(value);
  }

  #text(value: unknown): string {
    return this.#roots.reduce((text, root) => text.replaceAll(root, "."), String(value));
  }

  *#call(path: string, call: Call): Generator<Field> {
    yield [path, `${call.name}()`];

    for (const [index, argument] of call.args.entries()) {
      const isOptions = index === call.args.length - 1 && isRecord(argument) && !callByResult.has(argument);
      yield* isOptions ? this.#properties(`${path}.`, argument) : this.#value(`${path}[${index}]`, argument);
    }
  }

  #function(value: { readonly name: string }): string {
    if (builtInFunctions.has(value)) return value.name;

    this.hasUserFunction = true;
    return Function.prototype.toString.call(value);
  }

  /** Leaves out the instances of classes, such as a database client. The digest of their module stands for them. */
  *#object(path: string, value: object): Generator<Field> {
    if (Array.isArray(value)) {
      if (value.every(isText)) return yield [path, value.map((item) => this.#text(item))];

      for (const [index, item] of value.entries()) yield* this.#value(`${path}[${index}]`, item);
    } else if (isRecord(value)) {
      yield* Object.keys(value).length === 0 ? [[path, "{}"] as const] : this.#properties(`${path}.`, value);
    }
  }
}

function isText(value: unknown): boolean {
  return Object(value) !== value || value instanceof RegExp || value instanceof URL;
}

function isRecord(value: unknown): value is object {
  return Object(value) === value && [Object.prototype, null].includes(Object.getPrototypeOf(value));
}
