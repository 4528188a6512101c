/** Checks a script's syntax, and that the files which it sources are copied with it. */
import { existsSync } from "node:fs";
import { posix, resolve } from "node:path";
import { execaSync } from "execa";
import { parse, type SyntaxNode } from "unbash";
import type { Diagnostic } from "../../core/index.ts";
import { severityOf } from "../check/rule.ts";
import { wordsOf, type Words } from "../commands/calls.ts";
import { reachedIn, type Reached } from "../commands/flow.ts";
import { lineAt } from "../commands/split.ts";
import type { Code } from "./code.ts";
import { partsOf } from "./folder.ts";

/** A shell script, with the files that it sources. */
export interface Script {
  readonly code: Code;
  readonly reached: readonly Reached[];
  /** The texts of the files beside it that it may source. Some are no shell code, so each is parsed alone. */
  readonly sourced: readonly string[];
  /** The other files that it sources. They may define anything. */
  readonly unseenSources: Words;
}

/**
 * Lists the questions and warnings about all but the script's commands.
 * @param script undefined if it is not for a shell.
 */
export function* checkScript(code: Code, script: Script | undefined): Iterable<Diagnostic> {
  if (script === undefined) {
    const message = "Only a shell script's commands can be checked.";
    yield { ...locationOf(0, code), rule: "not-read", severity: "warning", message };
    return;
  }

  yield* checkSyntax(code);
  yield* checkSources(script);
}

function locationOf(offset: number, { file, text }: Code): Pick<Diagnostic, "file" | "line"> {
  return { file, line: lineAt(text, offset) };
}

export function readScript(code: Code): Script {
  const reached = reachedIn(code.text);
  const paths = reached.flatMap(({ node }) => sourcedBy(node) ?? []);
  const parts = paths.length === 0 ? new Map<string, string>() : partsOf(code);

  const partNames = new Set(parts.keys().map((name) => posix.basename(name)));
  // An absolute path names a file of the machine, even if one beside the script has the same name.
  const unseenSources = paths.filter((path) => posix.isAbsolute(path) || !partNames.has(posix.basename(path)));
  return { code, reached, sourced: [...parts.values()], unseenSources };
}

function wordsIn(node: SyntaxNode): Words {
  return node.type === "Command" ? wordsOf(node) : [];
}

/** The file, or the text of an `eval`, that a command runs in the script's own shell. */
function sourcedBy(node: SyntaxNode): string | undefined {
  const [program = "", path] = wordsIn(node);
  return ["source", ".", "eval"].includes(program) ? path : undefined;
}

function* checkSyntax(code: Code): Iterable<Diagnostic> {
  const { text } = code;
  const [error] = parse(text).errors ?? [];
  if (error === undefined) return;

  // Our parser may be wrong, so bash decides. With -n, it runs nothing.
  const { exitCode } = execaSync("/bin/bash", ["-n", "-O", "extglob"], {
    input: text,
    extendEnv: false,
    reject: false,
  });
  const message = `The script cannot be parsed from here on: ${error.message}.`;
  yield { ...locationOf(error.pos, code), rule: "syntax", severity: severityOf(exitCode === 2), message };
}

function* checkSources({ code, reached }: Script): Iterable<Diagnostic> {
  const changesFolder = reached.some(({ node }) => wordsIn(node)[0] === "cd");
  if (changesFolder) return;

  for (const { isCertain, node, offset } of reached) {
    const subject = sourcedBy(node) ?? "";
    if (!/^\.\.?\/[\w./-]+$/.test(subject)) continue;

    const isCopied = !subject.startsWith("..") && existsSync(resolve(code.root, subject));
    if (isCopied) continue;

    const message = `${subject} is not in the directory that Drillbook copies to the machine.`;
    const severity = severityOf(isCertain);
    yield {
      ...locationOf(offset, code),
      rule: "missing-script",
      severity,
      subject,
      message,
      fix: 'Set "cwd" to a parent directory that contains it.',
    };
  }
}
