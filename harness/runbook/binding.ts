/** A binding file, `NAME.drill.yaml`, supplies the machines and values for an unmodified runbook (docs/your-runbook.md). */
import { hash, randomUUID } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { parse } from "yaml";
import { z } from "zod";
import { badInput, DrillError, messageOf, ownFolder, parseInput, type Duration } from "../core/index.ts";

/** The placeholder for an unanswered question in a generated `.drill.yaml`. */
export const UNANSWERED = "?";

/** The schema of a duration such as `90s` or `5m`. */
export const DURATION_SCHEMA = z
  .string()
  .regex(/^\d+(?:\.\d+)?(?:ms|s|m|h)$/, "expected a duration such as 90s or 5m.") as z.ZodType<Duration>;

const textField = z.string().trim().min(1);
const command = z.strictObject({ on: textField, run: textField });
const headingsSchema = z.union([textField, z.array(textField)]);

const BINDING_SCHEMA = z
  .strictObject({
    runbook: z
      .union([textField, z.strictObject({ url: z.url({ protocol: /^https?$/ }), sha256: z.hash("sha256") })])
      .describe("The runbook's path, relative to this file; or its address at one commit, and its digest."),
    follow: headingsSchema.describe(
      "The headings of the recovery, as `Heading` or `Heading > Tab`. Default: all but `before`.",
    ),
    before: z
      .union([headingsSchema, command])
      .describe("The headings of the backup, or its command. It runs before the fault and sets the recovery point."),
    on: textField.describe("The machine of blocks that name none."),
    machines: z.record(textField, textField).describe("The runbook's words for a machine, and the drill's."),
    values: z.record(textField, z.string()).describe("A placeholder, variable or example text, and its value."),
    do: z
      .record(
        textField,
        z.union([textField, command, z.strictObject({ repeat: textField, with: z.record(textField, textField) })]),
      )
      .describe("A quote of a command or a sentence, and the command that stands in for it."),
    skip: z.record(textField, textField).describe("A quote of a command or a sentence, and why it is left out."),
    promises: z
      .strictObject({
        "cluster-id": z.literal("new"),
        names: z.literal("new"),
        quota: z.literal("raised"),
        revisions: z.literal("may-go-back").describe("Allows a restore after which open watches miss writes."),
        settings: z.array(textField).describe("Flags that members have changed afterwards."),
        members: z.coerce.number().int().positive().describe("The number of members afterwards."),
        rto: DURATION_SCHEMA,
        rpo: DURATION_SCHEMA,
      })
      .partial()
      .describe("Intended differences after the recovery, and the runbook's own objectives."),
  })
  .partial()
  .required({ runbook: true });

/** The parsed content of a `NAME.drill.yaml`. */
export type Binding = Omit<z.infer<typeof BINDING_SCHEMA>, "runbook">;

/** The JSON Schema that is published in docs/. */
export function bindingJsonSchema(): object {
  return z.toJSONSchema(BINDING_SCHEMA);
}

/** A runbook together with its binding file (`NAME.drill.yaml`). */
export interface RunbookSource {
  /** The runbook's path or address, for messages. */
  readonly file: string;
  readonly text: string;
  /** The content of the binding file, or an empty object if there is no such file. */
  readonly binding: Binding;
  /** The path of the binding file, or null if there is none. */
  readonly bindingFile: string | null;
  /** The scripts next to the `.drill.yaml` that its `do:` entries call, keyed by `./name`. */
  readonly scripts: Readonly<Record<string, string>>;
}

/** The default path of a runbook's binding file. */
export function defaultBindingPath(runbook: string): string {
  return runbook.replace(/(?:\.drill)?(?:\.\w+)?$/, ".drill.yaml");
}

/**
 * Loads a runbook and its binding, given the path of either.
 * @param formatPath formats a path for messages.
 * @throws DrillError `usage` if either is unreadable; NotCachedError if a URL has not been downloaded.
 */
export function readSource(path: string, formatPath: (path: string) => string): RunbookSource {
  const loadFile = <T>(file: string, parseText: (text: string) => T): T => {
    try {
      return parseText(readFileSync(file, "utf8"));
    } catch (error) {
      throw badInput(`${formatPath(file)} cannot be read: ${messageOf(error)}`);
    }
  };
  const bindingPath = /\.ya?ml$/.test(path) ? path : defaultBindingPath(path);
  if (bindingPath !== path && !existsSync(bindingPath))
    return { file: formatPath(path), text: loadFile(path, String), binding: {}, bindingFile: null, scripts: {} };
  // Parse all YAML scalars as strings, so that 0700 and 3.10 do not become the numbers 700 and 3.1.
  const rawBinding = loadFile(bindingPath, (text): unknown =>
    parse(text, (_key, value) => (value === UNANSWERED ? undefined : value), { schema: "failsafe" }),
  );
  const { runbook, ...binding } = parseInput(formatPath(bindingPath), BINDING_SCHEMA, rawBinding);
  const siblingPath = (name: string): string => resolve(dirname(bindingPath), name);
  const scriptNames = Object.values(binding.do ?? {}).flatMap(
    (answer) => /^\.\/\S+/.exec(typeof answer === "string" ? answer : "run" in answer ? answer.run : "") ?? [],
  );
  const scripts = Object.fromEntries(
    scriptNames
      .filter((name) => existsSync(siblingPath(name)))
      .map((name) => [name, loadFile(siblingPath(name), String)]),
  );
  const bindingFields = { binding, bindingFile: formatPath(bindingPath), scripts };
  const location = bindingPath === path ? runbook : path;
  if (typeof location === "string")
    return { ...bindingFields, file: formatPath(siblingPath(location)), text: loadFile(siblingPath(location), String) };
  const cacheFile = cachePathOf(location);
  if (!existsSync(cacheFile) || hash("sha256", readFileSync(cacheFile)) !== location.sha256)
    throw new NotCachedError(location);
  return { ...bindingFields, file: location.url, text: loadFile(cacheFile, String) };
}

/** The URL of a runbook on the web, and the expected hash of its content. */
export interface PinnedUrl {
  readonly url: string;
  readonly sha256: string;
}

/** Thrown if a runbook's URL is not in the cache. Drills have no internet access, so the caller must download it. */
export class NotCachedError extends DrillError {
  readonly address: PinnedUrl;

  constructor(address: PinnedUrl) {
    super("environment", "read runbook", `${address.url} is not in the cache.`);
    this.address = address;
  }
}

/**
 * Downloads a runbook into the cache, within 30 s.
 * @throws DrillError `environment` if the URL cannot be reached; `usage` if the content has a different hash.
 */
export async function download(address: PinnedUrl): Promise<void> {
  const { sha256, url } = address;
  const rawUrl = url.replace(/^(https:\/\/github\.com\/[^/]+\/[^/]+)\/blob\//, "$1/raw/");
  let bytes: Uint8Array;
  try {
    const response = await fetch(rawUrl, { signal: AbortSignal.timeout(30_000) });
    if (!response.ok) throw new Error(`HTTP ${response.status}`);
    bytes = await response.bytes();
  } catch (error) {
    const message = `${url} cannot be downloaded: ${messageOf(error)}. Without a network, copy it to ${cachePathOf(address)}.`;
    throw new DrillError("environment", "read runbook", message);
  }
  const digest = hash("sha256", bytes);
  if (digest !== sha256)
    throw badInput(`${url} has the sha256 ${digest}, not ${sha256}. Review it, then update the binding.`);
  const tempFile = `${cachePathOf(address)}.${randomUUID()}`;
  writeFileSync(tempFile, bytes);
  renameSync(tempFile, cachePathOf(address));
}

function cachePathOf({ sha256 }: PinnedUrl): string {
  return join(ownFolder("cache"), `runbook-${sha256}`);
}
