/** Parses what a host answers to describe-host.sh. The host may be hostile, so nothing in it is trusted. */
import { z } from "zod";
import { badInput, issuesOf, printable } from "../../core/index.ts";

/** A login script may print other lines before and after these. */
const FIRST_LINE = "drillbook capture";
const LAST_LINE = "end";

const MAX_FILES = 50;

/** No `..`, and none of git's own files, which could run a program or hide a file from the review. */
const PLAIN_PATH = /^(?:\/(?!\.\.?(?:\/|$)|\.git)[\w.@+-]{1,100}){1,20}$/i;
/** Drillbook, Vitest or npm could find and run such a file in the project. */
const CODE_FILE = /\.[cm]?[jt]sx?$|\/package\.json$/i;
/** A terminal or a review would show something else than the file holds. */
const HIDDEN_CHARACTER = /(?![\t\n])[\p{Cc}\p{Cf}]/u;

/** The path of a file that a host may send. */
export const CAPTURED_PATH: z.ZodType<string> = z
  .string()
  .regex(PLAIN_PATH, "expected a plain absolute path.")
  .refine((path) => !CODE_FILE.test(path), "expected a unit or settings.");

const version = z.string().regex(/^\d+\.\d+\.\d+[\w.+-]{0,30}$/, "expected a version.");
const content = z.string().refine((text) => !HIDDEN_CHARACTER.test(text), "has a control character.");

const ANSWER = z.object({
  role: z.enum(["etcd", "control-plane", "worker"]),
  name: z.string().regex(/^[a-z\d][a-z\d.-]{0,62}$/, "expected a host name."),
  addresses: z.array(z.string()),
  versions: z.object({ etcd: version.optional(), etcdctl: version.optional() }),
  files: z
    .array(z.object({ path: CAPTURED_PATH, content }))
    .max(MAX_FILES)
    .refine((files) => !hasFileInFile(files.map(({ path }) => path)), "one file is inside another."),
});

export interface Answer {
  readonly role: "etcd" | "control-plane" | "worker";
  /** Its host name, or its name as a node of Kubernetes. */
  readonly name: string;
  /** Its IP addresses, the likeliest first. Not validated. */
  readonly addresses: readonly string[];
  readonly versions: { readonly etcd?: string | undefined; readonly etcdctl?: string | undefined };
  readonly files: readonly { readonly path: string; readonly content: string }[];
}

/** @throws DrillError `usage` if the output is cut short, or has anything that the script would not print. */
export function parseAnswer(destination: string, output: string): Answer {
  const refuse = (reason: string): never => {
    throw badInput(`The answer of ${destination} was refused, and nothing was written: ${printable(reason)}`);
  };

  const lines = output.split(/\r?\n/);
  const start = lines.indexOf(FIRST_LINE);
  const end = lines.indexOf(LAST_LINE, start);
  if (start === -1 || end === -1) refuse("it is not complete.");

  const fields = fieldsOf(lines.slice(start + 1, end));
  const [issue] = issuesOf(ANSWER, fields);
  if (issue !== undefined) {
    const [field, index] = issue.path;
    const file = field === "files" ? fields.files[Number(index)] : undefined;
    refuse(`${file?.path.slice(0, 200) ?? String(field)}: ${issue.message.slice(0, 200)}`);
  }
  return ANSWER.parse(fields);
}

function fieldsOf(lines: readonly string[]): { readonly files: Answer["files"] } & Record<string, unknown> {
  const valuesOf = (keyword: string): string[] =>
    lines.filter((line) => line.startsWith(`${keyword} `)).map((line) => line.slice(keyword.length + 1));

  const files: { path: string; content: string }[] = [];
  for (const line of lines) {
    const file = files.at(-1);
    // /lib is a link to /usr/lib, and systemd's name for it depends on its version.
    if (line.startsWith("file ")) files.push({ path: line.slice(5).replace(/^\/lib\//, "/usr/lib/"), content: "" });
    if (line.startsWith("|") && file !== undefined) file.content += `${line.slice(1)}\n`;
  }

  return {
    role: valuesOf("role")[0],
    name: valuesOf("name")[0]?.toLowerCase(),
    addresses: valuesOf("address"),
    versions: { etcd: valuesOf("version etcd")[0], etcdctl: valuesOf("version etcdctl")[0] },
    files,
  };
}

function hasFileInFile(paths: readonly string[]): boolean {
  return paths.length <= MAX_FILES && paths.some((path) => paths.some((other) => other.startsWith(`${path}/`)));
}
