/** Turns any value of a drill into fields that can be compared. It knows no option by name, so it covers them all. */
import type { Fields } from "../../analysis/compare/index.ts";
import { runSecrets } from "../../core/index.ts";
import { variablesUsedBy } from "./closures.ts";
import { builtInFunctions, callByResult, nameByImport, type Call } from "./record-calls.ts";

type Field = readonly [path: string, value: string | readonly string[]];

/** The user's code, as it runs. */
export interface UserCode {
  /** The modules that are compared by their digests. */
  readonly digested: readonly string[];
  /** The others, such as drill.ts. Their functions are compared with all variables that they use. */
  readonly undigested: readonly string[];
}

/** Flattens the values of one drill, and remembers what it has met in them. */
export class Flattener {
  readonly calls: Set<Call> = new Set();
  /** Whether a value hides its contents, as a class's instance or a function made by another package does. */
  hasOpaqueValue = false;
  readonly #code: UserCode;
  readonly #roots: readonly string[];
  readonly #ancestors = new Set<unknown>();

  /** @param roots the directories that are removed from paths, because each version is in another one. */
  constructor(code: UserCode, roots: readonly string[]) {
    this.#code = code;
    this.#roots = roots;
  }

  async fieldsOf(record: object): Promise<Fields> {
    return Object.fromEntries(await Array.fromAsync(this.#properties("", record)));
  }

  async *#properties(prefix: string, record: object): AsyncGenerator<Field> {
    for (const [name, value] of Object.entries(record)) {
      if (typeof value === "string") runSecrets.addVariables({ [name]: value });
      yield* this.#value(prefix + name, value);
    }
  }

  async *#value(path: string, value: unknown): AsyncGenerator<Field> {
    if (value === undefined || this.#ancestors.has(value)) return;

    this.#ancestors.add(value);
    const importedName = nameByImport.get(value);
    const call = callByResult.get(value);

    if (isText(value)) yield [path, this.#text(value)];
    else if (importedName !== undefined) yield [path, importedName];
    else if (call !== undefined) yield* this.#call(path, call);
    else if (typeof value === "function") yield* this.#function(path, value);
    else yield* this.#object(path, value as object);

    this.#ancestors.delete(value);
  }

  #text(value: unknown): string {
    return this.#roots.reduce((text, root) => text.replaceAll(root, "."), String(value));
  }

  async *#call(path: string, call: Call): AsyncGenerator<Field> {
    this.calls.add(call);
    yield [path, `${call.name}()`];

    for (const [index, argument] of call.args.entries()) {
      const isOptions = index === call.args.length - 1 && isRecord(argument) && !callByResult.has(argument);
      yield* isOptions ? this.#properties(`${path}.`, argument) : this.#value(`${path}[${index}]`, argument);
    }
  }

  async *#function(path: string, value: { readonly name: string }): AsyncGenerator<Field> {
    // Such a function follows from a call, which is compared too.
    if (builtInFunctions.has(value)) return yield [path, value.name];

    const code = Function.prototype.toString.call(value);
    yield [path, code];

    const isUndigested = this.#code.undigested.some((text) => text.includes(code));
    if (isUndigested || this.#code.digested.some((text) => text.includes(code))) {
      yield* this.#properties(`${path}.`, await variablesUsedBy(value, isUndigested));
    } else {
      this.hasOpaqueValue = true;
    }
  }

  async *#object(path: string, value: object): AsyncGenerator<Field> {
    if (Array.isArray(value)) {
      if (value.every(isText)) return yield [path, value.map((item) => this.#text(item))];

      for (const [index, item] of value.entries()) yield* this.#value(`${path}[${index}]`, item);
    } else if (!isRecord(value)) {
      this.hasOpaqueValue = true;
    } else if (Object.keys(value).length === 0) {
      yield [path, "{}"];
    } else {
      yield* this.#properties(`${path}.`, value);
    }
  }
}

function isText(value: unknown): boolean {
  return Object(value) !== value || value instanceof RegExp || value instanceof URL;
}

function isRecord(value: unknown): value is object {
  return Object(value) === value && [Object.prototype, null].includes(Object.getPrototypeOf(value));
}
