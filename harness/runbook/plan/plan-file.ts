/** Loads a runbook and its plan, `NAME.plan.yaml` (docs/reference/markdown-runbooks.md). */
import { hash, randomUUID } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join, posix, resolve } from "node:path";
import { z } from "zod";
import {
  badInput,
  DrillError,
  messageOf,
  ownFolder,
  DURATION_SCHEMA,
  parseDurationMs,
  didYouMean,
  parseYaml,
  readTextFile,
  refuseUnrunnableScript,
  tryOr,
  YAML_BOOLEAN,
} from "../../core/index.ts";
import { httpGet } from "../../sandbox/programs/index.ts";
import { describePatternProblem } from "./output-pattern.ts";

/** Stands in a plan where the user must answer. */
export const UNANSWERED = "?";

const text = z.string().trim().min(1);
// Node's timers overflow at 24.8 days and then fire at once.
const MAX_TIMEOUT_MS = 24 * 60 * 60 * 1000;
const timeout = DURATION_SCHEMA.refine((duration) => {
  const milliseconds = parseDurationMs(duration) ?? 0;
  return milliseconds > 0 && milliseconds <= MAX_TIMEOUT_MS;
}, "expected more than 0s and at most 24h.");

const outputName = text.regex(/^[A-Z][A-Z\d_]*$/, "expected a name in capitals, such as JOIN_TOKEN.");
const outputPattern = z.string().superRefine((pattern, context) => {
  const message = describePatternProblem(pattern);
  if (message !== undefined) context.addIssue({ code: "custom", message });
});

const outputWithPattern = z.strictObject({ name: outputName, pattern: outputPattern });
const outputList = z
  .array(outputWithPattern)
  .min(1)
  .refine((list) => new Set(list.map(({ name }) => name)).size === list.length, "expected each name only once.");

const directoryInRepository = text.refine(
  (path) => !/^(?:[/~]|\.\.(?:\/|$))/.test(posix.normalize(path)),
  "expected a directory of your repository, relative to its root, such as ops/etcd.",
);

const ENTRY = z
  .strictObject({
    block: text.describe(
      "Selects a code block by quoting a few of its words. Every block needs an entry, unless you skip its section. To run a block again, give it another entry.",
    ),
    command: text.describe(
      "Selects one command of the preceding `block` by quoting a few words of the command or its comment. If you set `on` here, it applies to the rest of the block.",
    ),
    text: text.describe(
      "Selects a step that is written as prose, such as `Wait five minutes`, by quoting a few of its words. Below a `block` entry, it can also select a comment in that block.",
    ),
    snapshot: text.describe(
      "Makes Drillbook save a snapshot at this path, in place of your backup job. Writes made after the snapshot starts may be lost. Only valid in `before`.",
    ),
    on: text.describe(
      "The machines to run on, separated by commas. Use `same shell` to continue in the previous command's shell, for example inside an `ssh` session.",
    ),
    run: text.describe(
      "A command to run instead of the selected text. `./name` refers to a script next to the plan. If the block contains configuration, the command receives it on stdin. In `before`, an entry can have `run` without selecting any text.",
    ),
    skip: text.describe("Skips the selected text. The value is your reason."),
    with: z
      .record(text, z.string())
      .describe(
        "Words, placeholders or variables to replace in this run of the `block`, for example `{ etcd-2: etcd-3 }`. Drillbook replaces them before it applies `values` and `machines`.",
      ),
    reason: text.describe(
      "Why this entry runs in another order than the runbook has. Such an entry needs a reason, which the verdict shows.",
    ),
    rootPrompt: z
      .preprocess((value) => YAML_BOOLEAN.safeParse(value).data ?? value, z.literal([true, false, UNANSWERED]))
      .describe(
        "With `true`, a `#` at the start of a line of the `block` is root's prompt, so the rest of the line runs. With `false`, it starts a comment, as in bash. Drillbook asks for this field if the block can be read in both ways.",
      ),
    parallel: z
      .enum(["machines", "with previous", "never"])
      .describe(
        "`machines` runs the entry on all of its machines at once. `with previous` runs it at the same time as the previous entry. `never` finishes each machine before the next, even if a start command is waiting for a quorum.",
      ),
    expect: z
      .enum(["failure", "success"])
      .describe(
        "With `failure`, the block's last command must fail. With `success`, Drillbook runs the command even if a file or program that it needs appears to be missing.",
      ),
    mayFail: YAML_BOOLEAN.describe(
      "Continues the runbook if the command fails, so the drill can still pass. This does not apply if the command could not be started or was killed.",
    ),
    readOnly: YAML_BOOLEAN.describe(
      "Marks a diagnostic command. Drillbook does not attribute changes by concurrent steps to it.",
    ),
    retry: timeout.describe(
      "Retries a failed command every second for this long, for example `2m`. Requires `readOnly`. The verdict shows how many steps were retried.",
    ),
    backup: YAML_BOOLEAN.describe(
      "Marks the entry that takes the backup. Writes made after it may be lost. Only valid in `before`.",
    ),
    timeout: timeout.describe("The time limit for each command. Defaults to the RTO, with a minimum of one minute."),
    if: text
      .regex(/^[\w-]+:[\w|-]+$/, "expected CHOICE:VALUE or CHOICE:A|B.")
      .describe(
        "Runs the entry only in certain variants of the drill. Write `CHOICE:VALUE`, or `CHOICE:A|B` for several values.",
      ),
    name: text.describe(
      "The name that reports show for these steps. Defaults to the text of the list item or heading.",
    ),
    saveOutput: z
      .union(
        [outputName, outputWithPattern, outputList],
        "expected a name in capitals, such as JOIN_TOKEN, { name, pattern }, or a list of { name, pattern }.",
      )
      .describe(
        "Saves the word that the command prints as its last line on stdout, so that `values` can pass it to later steps as `$NAME`. With `{ name, pattern }`, saves the first group of a regular expression, or its whole match. The pattern must match exactly once. A list of `{ name, pattern }` saves several values. If the command runs on several machines, each keeps its own value. For a block, this applies to its last command. The value is redacted as a secret.",
      ),
    namesCluster: YAML_BOOLEAN.describe(
      "In a drill with two clusters, the last line of this entry's output selects the cluster that later steps run on.",
    ),
  })
  .partial()
  .refine(({ block, command, run, snapshot, text: quote }) => {
    const subjectCount = [block, command, quote, snapshot].filter(Boolean).length;
    const isOwnCommand = subjectCount === 0 && Boolean(run);
    return subjectCount === 1 || isOwnCommand;
  }, "expected exactly one of block, command, text and snapshot.")
  .refine((entry) => entry.run === undefined || entry.skip === undefined, "expected either run or skip.")
  .refine((entry) => entry.expect === undefined || entry.mayFail !== true, "expected either expect or mayFail.");
/** One line under `before` or `steps`. */
export type Entry = z.infer<typeof ENTRY>;

/** A value that an entry saves from its command's output. Without a pattern, it is the last line. */
export interface SavedValue {
  readonly name: string;
  readonly pattern?: string;
}

/** What the entry's `saveOutput` saves, in whichever form it is written. */
export function savedValuesOf({ saveOutput = [] }: Entry): readonly SavedValue[] {
  return typeof saveOutput === "string" ? [{ name: saveOutput }] : [saveOutput].flat();
}

const PROMISES = z.strictObject({
  "cluster-id": z
    .enum(["new", "kept"])
    .describe(
      "Whether the cluster must have a new ID after the recovery, or keep its old one. By default, either is accepted.",
    ),
  deletes: z.array(text).describe("Prefixes of keys that the runbook deletes on purpose. The verdict counts them."),
  names: z.literal("new").describe("Allows members to have different names after the recovery."),
  quota: z.literal("raised").describe("The runbook raises etcd's quota."),
  revisions: z
    .literal("may-go-back")
    .describe(
      "Allows a revision rollback, which makes open watches miss writes. The verdict shows how many they missed.",
    ),
  settings: z
    .array(text)
    .describe(
      "The side effects that you accept. Use the name from the verdict, such as a flag, a unit, a path or `HOST:PORT`. `*` is a wildcard.",
    ),
  members: z.coerce.number().int().positive().describe("The expected number of members after the recovery."),
  rto: DURATION_SCHEMA.describe("Replaces the drill's recovery time objective."),
  rpo: DURATION_SCHEMA.describe("Replaces the drill's recovery point objective."),
});

const PLAN = z
  .strictObject({
    runbook: z
      .union([text, z.strictObject({ url: z.url({ protocol: /^https?$/ }), sha256: z.hash("sha256") })])
      .describe(
        "The runbook's path, relative to the plan. For a runbook on the web, use `{ url, sha256 }` with a URL that is pinned to a commit.",
      ),
    workingDirectory: directoryInRepository.describe(
      "The directory in which commands start on the workstation, relative to the root of your repository, for example `ops/etcd`. The workstation then gets your tracked files even if the drill has no site.",
    ),
    machines: z
      .record(text, text)
      .describe(
        "Maps the runbook's names for machines to the drill's machines, for example `etcd-1: survivor`. You can map an IP address to one of those names. On kind, `load balancer` stands for the load balancer in front of the control planes.",
      ),
    values: z
      .record(text, z.string())
      .describe(
        "Values for the runbook's placeholders, variables and example text, for example `<snapshot>: /var/backups/etcd.db`. A key matches whole words, and must match at least once.",
      ),
    secrets: z
      .array(outputName)
      .describe(
        "Variables of Drillbook's own environment that hold secrets. Use one in `values` or `run` as `$NAME`. Drillbook inserts the value when a step runs, and redacts it in all output.",
      ),
    variables: z
      .array(text)
      .describe("Variables that the runbook expects to be set already. You can use a wildcard, as in `ETCDCTL_*`."),
    before: z.array(ENTRY).describe("The steps to run before the fault, such as the backup."),
    steps: z.array(ENTRY).describe("The recovery steps, which run after the fault."),
    skip: z
      .record(text, text)
      .describe(
        "The sections to skip, each with your reason. Name a section as `Heading`, as `Parent > Heading`, as `Heading > Tab`, or by its anchor, such as `restart-a-member-1`.",
      ),
    promises: PROMISES.partial().describe(
      "The changes that you expect the recovery to make, and the runbook's RTO and RPO.",
    ),
    reviewed: z
      .record(z.string(), z.string())
      .describe("Checksums of the text that you have reviewed. `drillbook read --accept` maintains this field."),
  })
  .partial()
  .required({ runbook: true });

/** The content of a `NAME.plan.yaml`. */
export type PlanFile = z.infer<typeof PLAN>;
/** A path in a plan, e.g. `["steps", 3, "on"]`. */
export type PlanPath = readonly (string | number)[];

/** The entry that a path leads to, or into. */
export function entryAt(plan: PlanFile, [list, index]: PlanPath): Entry {
  return (list === "before" ? plan.before : plan.steps)?.[Number(index)] ?? {};
}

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

/** Whether the runbook's plan has a `workingDirectory`. False if it cannot be read, which `readSource` reports. */
export function namesWorkingDirectory(runbook: string): boolean {
  const planPath = /\.ya?ml$/.test(runbook) ? runbook : defaultPlanPath(runbook);
  return tryOr(() => parsePlan(planPath, readTextFile(planPath)).plan.workingDirectory !== undefined, false);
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
  const hint = didYouMean(unknownField, otherFields) || " If a value contains a comma, put it in quotes.";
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
  const loadNamedAt = (namePath: PlanPath, name: string): string => {
    try {
      return load(beside(name));
    } catch (error) {
      if (!(error instanceof DrillError) || error.code !== "usage") throw error;
      throw badInput(`${parsed.planFile}:${parsed.lineOf(namePath)}: ${error.message}`);
    }
  };

  const scripts: Record<string, string> = {};
  for (const list of ["before", "steps"] as const) {
    for (const [index, { run = "" }] of (parsed.plan[list] ?? []).entries()) {
      const name = /^\.\/\S+/.exec(run)?.[0];
      if (name !== undefined && existsSync(beside(name))) scripts[name] ??= loadNamedAt([list, index, "run"], name);
    }
  }

  for (const [name, script] of Object.entries(scripts)) refuseUnrunnableScript(script, formatPath(beside(name)));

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

export function cachePathOf({ sha256 }: PinnedUrl): string {
  return join(ownFolder("cache"), `runbook-${sha256}`);
}
