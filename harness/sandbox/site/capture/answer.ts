/** Parses what a host answers to describe-host.sh. The host may be hostile, so nothing in it is trusted. */
import { z } from "zod";
import { badInput, issuesOf, printable, unique, WHOLE_VERSION } from "../../../core/index.ts";
import { BYTE_COUNT, STATED_PROGRAMS } from "../schema.ts";
import { LOOKUP_RESULTS, type LookupResult } from "./lookup.ts";

/** A login script may print other lines before and after these. */
const FIRST_LINE = "drillbook capture";
const LAST_LINE = "end";

const MAX_FILES = 50;
const MAX_LINES = 5000;
const MAX_FILE_CHARACTERS = 100_000;

/** No `..`, and none of git's own files, which could run a program or hide a file from the review. */
const PLAIN_PATH = /^(?:\/(?!\.\.?(?:\/|$)|\.git)[\w.@+-]{1,100}){1,20}$/i;
/** A terminal or a review would show something else than the file holds. */
const HIDDEN_CHARACTER = /(?![\t\n])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;

/** A path that stays below a host's folder. expected-files.ts decides which files a host may send. */
export const CAPTURED_PATH: z.ZodType<string> = z.string().regex(PLAIN_PATH, "expected a plain absolute path.");

export const VISIBLE_TEXT: z.ZodString = z
  .string()
  .refine((text) => !HIDDEN_CHARACTER.test(text), "has a control character.");

const version = z.string().max(40).regex(WHOLE_VERSION, "expected a version.");
const content = VISIBLE_TEXT.max(MAX_FILE_CHARACTERS, `has more than ${MAX_FILE_CHARACTERS} characters.`);

const ANSWER = z.object({
  role: z.enum(["etcd", "control-plane", "worker"]),
  name: z.string().regex(/^[a-z\d][a-z\d.-]{0,62}$/, "expected a host name."),
  addresses: z.array(z.string()),
  versions: z.object({ etcd: version.optional(), etcdctl: version.optional() }),
  hasEtcdctl: z.boolean(),
  wrapper: VISIBLE_TEXT.max(200).optional(),
  databaseBytes: BYTE_COUNT.optional(),
  mounts: z.array(CAPTURED_PATH).max(MAX_FILES),
  programs: z.partialRecord(z.enum(STATED_PROGRAMS), z.array(CAPTURED_PATH).max(MAX_FILES)),
  found: z.record(z.string(), z.enum(LOOKUP_RESULTS)),
  files: z
    .array(z.object({ path: CAPTURED_PATH, content }))
    .max(MAX_FILES)
    .refine((files) => !hasFileInFile(files.map(({ path }) => path.toLowerCase())), "one file is inside another."),
});

export interface Answer {
  readonly role: "etcd" | "control-plane" | "worker";
  /** Its host name, or its name as a node of Kubernetes. */
  readonly name: string;
  /** Its IP addresses, the likeliest first. Not validated. */
  readonly addresses: readonly string[];
  readonly versions: { readonly etcd?: string | undefined; readonly etcdctl?: string | undefined };
  /** Whether a control plane has `etcdctl`, even one that reported no version. */
  readonly hasEtcdctl: boolean;
  /** The script through which the unit starts etcd, if there is one. */
  readonly wrapper?: string | undefined;
  /** The size of etcd's database file. Undefined if no running etcd has one open. */
  readonly databaseBytes?: number | undefined;
  /** The mount points at or above etcd's data, without `/`. */
  readonly mounts: readonly string[];
  /** The paths of etcd and its tools, by name. A program without a path is absent. */
  readonly programs: Readonly<Record<string, readonly string[]>>;
  /** The result of each lookup, by its key. */
  readonly found: Readonly<Record<string, LookupResult>>;
  readonly files: readonly { readonly path: string; readonly content: string }[];
}

/** @throws DrillError `usage` with the reason, which may hold text of the host. */
export function refuseAnswer(destination: string, reason: string): never {
  throw badInput(`The response from ${destination} was rejected, and nothing was written: ${printable(reason)}`);
}

/** @throws DrillError `usage` if the output is truncated or malformed. */
export function parseAnswer(destination: string, output: string): Answer {
  const lines = output.split(/\r?\n/);
  const start = lines.indexOf(FIRST_LINE);
  const end = lines.indexOf(LAST_LINE, start);
  if (start === -1 || end === -1) refuseAnswer(destination, "it is not complete.");
  if (end - start > MAX_LINES) refuseAnswer(destination, `it has more than ${MAX_LINES} lines.`);

  const fields = fieldsOf(lines.slice(start + 1, end));
  const [issue] = issuesOf(ANSWER, fields);
  if (issue !== undefined) {
    const [field, index] = issue.path;
    const file = field === "files" ? fields.files[Number(index)] : undefined;
    refuseAnswer(destination, `${file?.path.slice(0, 200) ?? String(field)}: ${issue.message.slice(0, 200)}`);
  }

  return ANSWER.parse(fields);
}

/** /lib is a symlink to /usr/lib, and systemd's name for it depends on its version. */
export function withMergedUsr(path: string): string {
  return path.replace(/^\/lib\//, "/usr/lib/");
}

function fieldsOf(lines: readonly string[]): { readonly files: Answer["files"] } & Record<string, unknown> {
  const valuesOf = (keyword: string): string[] =>
    lines.filter((line) => line.startsWith(`${keyword} `)).map((line) => line.slice(keyword.length + 1));

  const files: { path: string; content: string }[] = [];
  for (const line of lines) {
    const file = files.at(-1);
    if (line.startsWith("file ")) files.push({ path: withMergedUsr(line.slice(5)), content: "" });
    if (line.startsWith("|") && file !== undefined) file.content += `${line.slice(1)}\n`;
  }

  const programs = valuesOf("program").map((line) => {
    const [name, ...paths] = line.split(" ");
    return [name, unique(paths).toSorted()];
  });

  const [etcdctl] = valuesOf("version etcdctl");
  return {
    role: valuesOf("role")[0],
    name: valuesOf("name")[0]?.toLowerCase(),
    addresses: valuesOf("address"),
    versions: { etcd: valuesOf("version etcd")[0], etcdctl: etcdctl || undefined },
    hasEtcdctl: etcdctl !== undefined,
    wrapper: valuesOf("wrapper")[0],
    databaseBytes: valuesOf("database")[0],
    mounts: valuesOf("mount"),
    programs: Object.fromEntries(programs),
    found: Object.fromEntries(valuesOf("found").map((line) => line.split(" "))),
    files,
  };
}

function hasFileInFile(paths: readonly string[]): boolean {
  return paths.length <= MAX_FILES && paths.some((path) => paths.some((other) => other.startsWith(`${path}/`)));
}
