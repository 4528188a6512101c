/** Loads a runbook and its plan, `NAME.plan.yaml` (docs/reference/markdown-runbooks.md). */
import { hash, randomUUID } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { z } from "zod";
import {
  badInput,
  DrillError,
  messageOf,
  ownFolder,
  parseDurationMs,
  didYouMean,
  parseYaml,
  readTextFile,
  YAML_BOOLEAN,
  type Duration,
} from "../../core/index.ts";
import { httpGet } from "../../tools/index.ts";

/** Stands in a drafted plan where a person must answer. */
export const UNANSWERED = "?";

/** The schema of a duration such as `90s` or `5m`. */
export const DURATION_SCHEMA = z
  .string()
  .regex(/^\d+(?:\.\d+)?(?:ms|s|m|h)$/, "expected a duration such as 90s or 5m.") as z.ZodType<Duration>;

const text = z.string().trim().min(1);
// Node's timers overflow at 24.8 days and then fire at once.
const MAX_TIMEOUT_MS = 24 * 60 * 60 * 1000;
const timeout = DURATION_SCHEMA.refine((duration) => {
  const milliseconds = parseDurationMs(duration) ?? 0;
  return milliseconds > 0 && milliseconds <= MAX_TIMEOUT_MS;
}, "expected more than 0s and at most 24h.");

const ENTRY = z
  .strictObject({
    block: text.describe("A few words of a code block. Each block of a followed section has an entry, in order."),
    command: text.describe(
      "A few words of one command in the block above, or of the comment over it. Its `on` holds for the rest of the block.",
    ),
    text: text.describe("A few words of a paragraph that is a step."),
    snapshot: text.describe("In `before`: where Drillbook saves a snapshot. Its start is the recovery point."),
    on: text.describe(
      "The machines, separated by commas, or `same shell` to go on where the last command left off, e.g. inside `ssh`.",
    ),
    despite: text.describe(
      "Words of the runbook that name other machines than `on`, e.g. `copy it to etcd-b`. Confirms that `on` is right anyway.",
    ),
    run: text.describe(
      "The command that runs instead. `./name` is a script beside the plan. A block of settings is its input. In `before`, it may stand alone.",
    ),
    skip: text.describe("Why it does not run."),
    repeat: text.describe("For `text`: a heading or list item above, whose steps run again."),
    with: z.record(text, text).describe("For `repeat`: words to exchange, e.g. `{ etcd-2: etcd-3 }`."),
    parallel: z
      .enum(["machines", "with previous", "never"])
      .describe(
        "Runs on all machines at once, or beside the entry above. `never`: a start that waits for a quorum holds up the next machine.",
      ),
    expect: z
      .enum(["failure", "success"])
      .describe(
        "`failure`: the block's last command must fail. `success`: a failure always stops the runbook, and is its fault even with `run`.",
      ),
    mayFail: z
      .union([YAML_BOOLEAN, z.literal(UNANSWERED)], "expected true or false.")
      .describe("The drill goes on after a failure and can pass, unless the command could not run or was killed."),
    readOnly: YAML_BOOLEAN.describe("It only looks, so it is not blamed for what a step beside it changes."),
    retry: timeout.describe(
      "With `readOnly`: a command that fails runs again each second, for this long. The verdict counts it.",
    ),
    backup: YAML_BOOLEAN.describe("In `before`: this entry takes the backup, so later writes may be lost."),
    timeout: timeout.describe("For each command. Default: the RTO, and at least a minute."),
    if: text
      .regex(/^[\w-]+:[\w|-]+$/, "expected CHOICE:VALUE or CHOICE:A|B.")
      .describe("The variants in which it runs: `CHOICE:VALUE` or `CHOICE:A|B`."),
    name: text.describe("The name of its steps. Default: the list item or the heading."),
    namesCluster: YAML_BOOLEAN.describe("Its last line of output names the cluster that later steps run on."),
  })
  .partial()
  .refine(({ block, command, run, snapshot, text: quote }) => {
    const subjectCount = [block, command, quote, snapshot].filter(Boolean).length;
    const isOwnCommand = subjectCount === 0 && Boolean(run);
    return subjectCount === 1 || isOwnCommand;
  }, "expected exactly one of block, command, text and snapshot.")
  .refine(
    (entry) => [entry.run, entry.skip, entry.repeat].filter(Boolean).length < 2,
    "expected only one of run, skip and repeat.",
  )
  .refine((entry) => entry.repeat === undefined || entry.text !== undefined, "repeat goes with text.")
  .refine((entry) => entry.expect === undefined || entry.mayFail !== true, "expected either expect or mayFail.");
/** One line under `before` or `steps`. */
export type Entry = z.infer<typeof ENTRY>;

const PROMISES = z.strictObject({
  "cluster-id": z.enum(["new", "kept"]).describe("Without it, the id is only reported."),
  deletes: z.array(text).describe("Prefixes of keys that the runbook deletes on purpose. The verdict counts them."),
  names: z.literal("new").describe("Members may have other names afterwards."),
  quota: z.literal("raised").describe("The runbook raises etcd's quota."),
  revisions: z
    .literal("may-go-back")
    .describe("Allows a restore after which open watches miss writes. The verdict counts them."),
  settings: z
    .array(text)
    .describe(
      "The harm that the recovery may leave, as the verdict names it: a flag, a unit, a path, `HOST:PORT`... A `*` stands for any text.",
    ),
  members: z.coerce.number().int().positive().describe("The number of members afterwards."),
  rto: DURATION_SCHEMA.describe("Replaces the drill's recovery time objective."),
  rpo: DURATION_SCHEMA.describe("Replaces the drill's recovery point objective."),
});

const PLAN = z
  .strictObject({
    runbook: z
      .union([text, z.strictObject({ url: z.url({ protocol: /^https?$/ }), sha256: z.hash("sha256") })])
      .describe("The runbook's path, relative to this file; or its address at one commit, and its digest."),
    machines: z
      .record(text, text)
      .describe("The runbook's words for a machine, and the drill's. An address may refer to the name of its host."),
    values: z.record(text, z.string()).describe("A placeholder, variable or example text, and its value."),
    variables: z.array(text).describe("The variables that the shells have without the runbook. `A_*` names several."),
    before: z.array(ENTRY).describe("What runs before the fault."),
    steps: z.array(ENTRY).describe("The recovery."),
    skip: z.record(text, text).describe("A section as `Heading` or `Heading > Tab`, and why it is not followed."),
    promises: PROMISES.partial().describe("Intended differences after the recovery, and the runbook's objectives."),
    reviewed: z.record(z.string(), z.string()).describe("Digests of the prose. `read --accept` writes them."),
  })
  .partial()
  .required({ runbook: true });

/** The content of a `NAME.plan.yaml`. */
export type PlanFile = z.infer<typeof PLAN>;
/** A place in a plan, e.g. `["steps", 3, "on"]`. */
export type PlanPath = readonly (string | number)[];

/** The JSON Schema that is published in docs/. */
export function planJsonSchema(): object {
  return z.toJSONSchema(PLAN);
}

/** A runbook with its plan. */
export interface RunbookSource {
  /** The runbook's path or address, for messages. */
  readonly file: string;
  readonly text: string;
  readonly planFile: string;
  /** Null if the runbook has no plan yet. `plan` then has no steps. */
  readonly planText: string | null;
  readonly plan: PlanFile;
  readonly lineOf: (path: PlanPath) => number;
  /** The scripts beside the plan that its `run` fields call, by `./name`. */
  readonly scripts: Readonly<Record<string, string>>;
}

/** The default path of a runbook's plan. */
export function defaultPlanPath(runbook: string): string {
  return runbook.replace(/(?:\.plan)?(?:\.\w+)?$/, ".plan.yaml");
}

/** Parses a plan. @throws DrillError `usage` with the line of each mistake. */
export function parsePlan(
  planFile: string,
  planText: string | null,
): Pick<RunbookSource, "lineOf" | "plan" | "planFile" | "planText"> {
  const { lineOf, value } = parseYaml(planFile, planText ?? "runbook: none");

  const { data: plan, error: mistakes } = PLAN.safeParse(value);
  if (plan !== undefined) return { planFile, planText, plan, lineOf };

  const messages = mistakes.issues
    .map(describeIssue)
    .map(({ message, path }) => `${planFile}:${lineOf(path)}: ${message}`);
  throw badInput(messages.join("\n"));
}

function describeIssue(issue: z.core.$ZodIssue): { readonly path: PlanPath; readonly message: string } {
  const path = issue.path as PlanPath;
  const unknownField = issue.code === "unrecognized_keys" ? issue.keys[0] : undefined;
  if (unknownField === undefined) {
    const field = path.findLast((part) => typeof part === "string") ?? "plan";
    return { path, message: `${field}: ${issue.message}` };
  }

  const fields = [PLAN, ENTRY, PROMISES].flatMap(({ shape }) => Object.keys(shape));
  const otherFields = fields.filter((field) => field !== unknownField);
  const hint = didYouMean(unknownField, otherFields) || " Put a text with a comma in quotes.";
  return { path: [...path, unknownField], message: `unknown field "${unknownField}".${hint}` };
}

/**
 * Loads a runbook and its plan, given the path of either.
 * @param formatPath formats a path for messages.
 * @param load reads a file, or refuses to.
 * @throws DrillError `usage` if either is unreadable; NotCachedError if a URL has not been downloaded.
 */
export function readSource(
  path: string,
  formatPath: (path: string) => string,
  load: (path: string) => string = (file) => readTextFile(file, formatPath(file)),
): RunbookSource {
  const planPath = /\.ya?ml$/.test(path) ? path : defaultPlanPath(path);
  const parsed = parsePlan(formatPath(planPath), planPath === path || existsSync(planPath) ? load(planPath) : null);
  const beside = (name: string): string => resolve(dirname(planPath), name);
  const loadNamedAt = (place: PlanPath, name: string): string => {
    try {
      return load(beside(name));
    } catch (error) {
      if (!(error instanceof DrillError) || error.code !== "usage") throw error;
      throw badInput(`${parsed.planFile}:${parsed.lineOf(place)}: ${error.message}`);
    }
  };

  const scripts: Record<string, string> = {};
  for (const list of ["before", "steps"] as const) {
    for (const [index, { run = "" }] of (parsed.plan[list] ?? []).entries()) {
      const name = /^\.\/\S+/.exec(run)?.[0];
      if (name !== undefined && existsSync(beside(name))) scripts[name] ??= loadNamedAt([list, index, "run"], name);
    }
  }

  if (planPath !== path) return { ...parsed, scripts, file: formatPath(path), text: load(path) };

  const location = parsed.plan.runbook;
  if (typeof location === "string") {
    return { ...parsed, scripts, file: formatPath(beside(location)), text: loadNamedAt(["runbook"], location) };
  }

  const cacheFile = cachePathOf(location);
  if (!existsSync(cacheFile) || hash("sha256", readFileSync(cacheFile)) !== location.sha256) {
    throw new NotCachedError(location);
  }
  return { ...parsed, scripts, file: location.url, text: readTextFile(cacheFile, location.url) };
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
    bytes = await httpGet(rawUrl, { signal: AbortSignal.timeout(30_000) }, async ({ body }) => body.bytes());
  } catch (error) {
    const message = `${url} cannot be downloaded: ${messageOf(error)}. Without a network, copy it to ${cachePathOf(address)}.`;
    throw new DrillError("environment", "read runbook", message);
  }

  const digest = hash("sha256", bytes);
  if (digest !== sha256) {
    throw badInput(`${url} has the sha256 ${digest}, not ${sha256}. Review it, then update the plan.`);
  }

  const tempFile = `${cachePathOf(address)}.${randomUUID()}`;
  writeFileSync(tempFile, bytes);
  renameSync(tempFile, cachePathOf(address));
}

function cachePathOf({ sha256 }: PinnedUrl): string {
  return join(ownFolder("cache"), `runbook-${sha256}`);
}
