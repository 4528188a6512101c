/** Notices changes in what a plan does not run: prose, comments, sample output, and replaced or skipped commands. */
import { hash } from "node:crypto";
import { diff } from "node:util";
import { sectionOf, type Passage } from "./passages.ts";
import type { Question, Row } from "./plan.ts";

/** Text that nobody has confirmed. */
export interface Unreviewed {
  readonly line: number;
  readonly text: string;
}

export interface Review {
  /** What `read --accept` writes under `reviewed`. */
  readonly digests: Readonly<Record<string, string>>;
  readonly unreviewed: readonly Unreviewed[];
}

interface Item extends Unreviewed {
  readonly digest: string;
  readonly passage: Passage;
}

/** Marks the digest of lines that may be output. */
const OUTPUT_MARK = "~";

/** Compares the followed passages with the plan's `reviewed`. A new section and new output are questions. */
export function review(
  passages: readonly Passage[],
  rows: readonly Row[],
  reviewed: Readonly<Record<string, string>> | undefined,
): Review & { readonly questions: readonly Question[] } {
  const sections = Map.groupBy(
    passages.flatMap((passage) => itemsOf(passage, rows)),
    ({ passage }) => sectionOf(passage),
  );
  const known = new Map(Object.entries(reviewed ?? {}));
  const [questions, unreviewed]: [Question[], Unreviewed[]] = [[], []];
  for (const [section, items] of sections) {
    const [line, rest] = [items[0]?.line ?? 1, [...items]];
    if (reviewed !== undefined && !known.has(section)) {
      const message = `The section "${section}" is new. Confirm it with --accept, or name it under "skip".`;
      questions.push({ line, message, about: "review" });
    }
    const changes = diff(known.get(section)?.split(" ") ?? [], digestsOf(items));
    const added = changes.flatMap(([sign]) => (sign > 0 ? [] : rest.splice(0, 1).filter(() => sign < 0)));
    for (const item of added.filter(({ digest }) => digest.startsWith(OUTPUT_MARK))) {
      const message = `This counts as output, and does not run. Confirm it with --accept, or add { command: QUOTE } below its block.`;
      questions.push({ line: item.line, message: `${message}\n${item.text}`, about: "review" });
    }
    if (reviewed === undefined) unreviewed.push(...added.filter((item) => isProseOnly(item, passages, rows)));
    else unreviewed.push(...added);
    if (changes.filter(([sign]) => sign > 0).length > added.length)
      unreviewed.push({ line, text: `Text was removed from "${section}".` });
  }
  for (const section of known.keys().filter((name) => !sections.has(name)))
    unreviewed.push({ line: 1, text: `The section "${section}" is gone or skipped.` });
  if (reviewed === undefined) unreviewed.unshift({ line: 1, text: "Nobody has confirmed the plan." });
  return {
    questions,
    digests: Object.fromEntries([...sections].map(([section, items]) => [section, digestsOf(items).join(" ")])),
    unreviewed: unreviewed.map(({ line, text }) => ({ line, text })),
  };
}

function digestsOf(items: readonly Item[]): string[] {
  return items.map(({ digest }) => digest);
}

/** Whether it is a paragraph or a comment that neither is a step nor introduces a command. A step may hide there. */
function isProseOnly({ passage }: Item, passages: readonly Passage[], rows: readonly Row[]): boolean {
  if (passage.kind === "code") return passage.commands.length > 0 && /^\s*#.*(?:\n\s*\n|(?![^]))/m.test(passage.text);
  const isLeadIn = passages[passages.indexOf(passage) + 1]?.kind === "code";
  return (
    passage.kind === "text" &&
    !isLeadIn &&
    rows.every(({ block, repeatedAt }) => (repeatedAt ?? block) !== passage.line)
  );
}

function itemsOf(passage: Passage, rows: readonly Row[]): readonly Item[] {
  const item = (line: number, text: string, mark = "", hidden = ""): Item => {
    const digest = mark + hash("sha256", hidden + text.replaceAll(/\s+/g, " ").trim()).slice(0, 6);
    return { line, text, passage, digest };
  };
  // A paragraph that loses its entry must be confirmed again.
  const isStep = rows.some(({ block, repeatedAt }) => (repeatedAt ?? block) === passage.line);
  if (passage.kind !== "code") return [item(passage.line, passage.text, "", isStep ? "step" : "")];
  const { commands, info = "", output } = passage;
  const running = rows.filter(({ block, isOwnText }) => block === passage.line && isOwnText).map(({ line }) => line);
  if (running.length === 0) return [item(passage.line, passage.text, "", info)];
  const comments = passage.text.match(/(?:^|[ \t])#(?! *$).*/gm) ?? [];
  const notRun = commands.filter(({ line }) => !running.includes(line)).map(({ text }) => text);
  // A `#` before a command that runs is root's prompt.
  const prose = comments.filter(
    (comment) => !commands.some(({ text }) => text.startsWith(comment.replace(/^\s*# /, ""))),
  );
  const hosts = commands.flatMap(({ host }, index) => (host === (commands[index - 1]?.host ?? null) ? [] : `${host}$`));
  const outputLines = output.filter(({ line }) => !running.includes(line));
  return [
    item(
      passage.line,
      [...prose, ...hosts, ...notRun].join("\n") || "A code block is new here, or has moved.",
      "",
      info,
    ),
    ...outputLines
      .slice(0, 1)
      .map(({ line }) => item(line, outputLines.map(({ text }) => text).join("\n"), OUTPUT_MARK)),
  ];
}
