/** Collects the secrets found during a run. Once a value is known to be secret, it is redacted in all output. */
import { secretFinder, secretsIn, secretValues, streamRedactor, valueFinder, type SecretFinder } from "./secrets.ts";

export class KnownSecrets implements SecretFinder {
  /** Called with the values that were not known before. */
  onAdded: ((values: readonly string[]) => void) | undefined;
  readonly #values = new Set<string>();
  #finder = secretFinder();
  #valueFinder = valueFinder([]);

  /** Finds only the added values, and no secrets by their format. */
  get values(): SecretFinder {
    return this.#valueFinder;
  }

  /** The added values, to pass them to another process. */
  list(): readonly string[] {
    return [...this.#values];
  }

  /** Adds values that are secret, whatever they look like. Those of less than six characters are ignored. */
  add(values: readonly string[]): void {
    const newValues = values.filter((value) => !this.#values.has(value));
    if (newValues.length === 0) return;

    for (const value of newValues) this.#values.add(value);
    this.#finder = secretFinder([...this.#values]);
    this.#valueFinder = valueFinder([...this.#values]);
    this.onAdded?.(newValues);
  }

  /** Adds the values with telling names, such as `API_TOKEN` or `<admin password>`, at any depth. */
  addVariables(variables: object): void {
    for (const [name, value] of Object.entries(variables) as [string, unknown][]) {
      if (typeof value === "object" && value !== null) {
        this.addVariables(value);
      } else if (typeof value === "string" || typeof value === "number") {
        const words = name.match(/[a-z\d]+/gi) ?? [];
        this.add(secretValues({ [words.join("_")]: String(value) }));
      }
    }
  }

  /** Adds the secrets that a script or a command spells out, since a step may print them without their names. */
  addFrom(text: string): void {
    this.add(secretsIn(text));
  }

  readonly find: SecretFinder["find"] = (text, encoding) => this.#finder.find(text, encoding);
  readonly redact: SecretFinder["redact"] = (text, encoding) => this.#finder.redact(text, encoding);
}

/** Each run has a process of its own, so this holds that run's secrets. The supervisor's has those of all its runs. */
export const runSecrets: KnownSecrets = new KnownSecrets();
runSecrets.addVariables(process.env);

/** Replaces the run's secrets. Call it before you shorten a text: nothing can recognize half a secret. */
export function redact(text: string): string {
  return runSecrets.redact(text).text;
}

/** Copies JSON data, and redacts each of its strings. */
export function redactTexts<Data extends object>(data: Data): Data {
  const json = JSON.stringify(data, (_, value: unknown) => (typeof value === "string" ? redact(value) : value));
  return JSON.parse(json) as Data;
}

/** Keeps the end of a program's output. Secrets are replaced before the beginning is cut off. */
export class OutputTail {
  readonly #redactor = streamRedactor(runSecrets);
  readonly #maxBytes: number;
  #bytes: Buffer = Buffer.alloc(0);

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  readonly write = (chunk: Uint8Array): void => this.#append(this.#redactor.write(chunk));

  /** Call it once the program has ended. */
  text(): string {
    this.#append(this.#redactor.end());
    return redact(this.#bytes.toString());
  }

  #append(bytes: Buffer): void {
    this.#bytes = Buffer.concat([this.#bytes, bytes]).subarray(-this.#maxBytes);
  }
}
