/** The parts of a runbook, in any form, on which `init` may base a proposal. */
import type { Code } from "../code/code.ts";
import { actingCommandsOf } from "../code/outline.ts";
import { withoutMessages } from "../commands/messages.ts";
import { passagesOf } from "../markdown/markdown.ts";
import { sentencesOf, stripMarkup, type Passage } from "../markdown/passages.ts";
import { isInSection, type Section } from "../markdown/sections.ts";
import type { NumberedText } from "./numbered-text.ts";
import { isInAside, withPaths } from "./sections.ts";

export interface Outline {
  /** None for code. */
  readonly passages: readonly Passage[];
  readonly lines: readonly NumberedText[];
  /** Without comments, messages, and sections such as "Troubleshooting". */
  readonly commands: readonly NumberedText[];
  /** The first heading; for code, the first comment or the plays' names. */
  readonly titles: readonly NumberedText[];
  /** The headings and sentences that may say what the runbook is for. */
  readonly statements: readonly NumberedText[];
}

/** An answer, and the line that speaks for it. */
export interface Clue<Value> {
  readonly value: Value;
  readonly line: number;
}

/** A proposal; or none, with the lines that leave it open. */
export interface Proposal<Value> {
  readonly value?: Value | undefined;
  readonly lines: readonly number[];
}

/** The first rank that has clues decides. If they disagree, nothing is proposed. */
export function weigh<Value>(...ranks: readonly (readonly Clue<Value>[])[]): Proposal<Value> {
  const clues = ranks.find((rank) => rank.length > 0) ?? [];
  const cluesByValue = Map.groupBy(clues, ({ value }) => value);
  const lines = new Set(cluesByValue.values().map(([first]) => first?.line ?? 1));

  return { value: cluesByValue.size === 1 ? clues[0]?.value : undefined, lines: [...lines] };
}

export function outlineOf(file: string, text: string, code?: Code): Outline {
  const lines = text.split("\n").map((line, index) => ({ line: index + 1, text: line }));
  return code === undefined ? outlineOfMarkdown(passagesOf(text, file), lines) : outlineOfCode(code, lines);
}

/** Takes the section for the runbook. The rest of the page may still have its backup, and tell its platform. */
export function outlineOfSection(page: Outline, section: Section): Outline {
  const passages = page.passages.filter((passage) => isInSection(section, passage));

  return {
    ...page,
    commands: passages.flatMap(({ commands }) => commands).map(actingPartOf),
    titles: page.lines.filter(({ line }) => line === section.line),
    statements: [...page.titles, ...page.statements.filter((statement) => isInSection(section, statement))],
  };
}

function outlineOfMarkdown(passages: readonly Passage[], lines: readonly NumberedText[]): Outline {
  const main = withPaths(passages).filter((passage) => !isInAside(passage));
  const headings = main.filter(({ kind, text }) => kind === "markup" && text.startsWith("#"));
  const frontMatterTitle = lines.slice(0, 10).find(({ text }) => text.startsWith("title: "));
  const title = frontMatterTitle ?? headings.find(({ path }) => path.length === 0);

  // Below the first restore, "if" and "when" are about what may go wrong in the recovery.
  const firstChange = main.find(({ kind, text }) => kind === "code" && /\b(?:restore|remove|rm|mv) /.test(text));
  const paragraphs = main.filter(({ kind, line }) => kind === "text" && line < (firstChange?.line ?? Infinity));

  return {
    passages,
    lines,
    commands: main.flatMap(({ commands }) => commands).map(actingPartOf),
    titles: title === undefined ? [] : [title],
    statements: [...headings, ...paragraphs.flatMap((paragraph) => purposesIn(paragraph, main))],
  };
}

/** "Use this when...", all under "When to use", and a condition that leads into a block. */
function purposesIn(paragraph: Passage, passages: readonly Passage[]): readonly NumberedText[] {
  const isUnderPurpose = /\b(?:when to|purpose|situation|symptoms?)\b/i.test(paragraph.headings.at(-1) ?? "");
  const leadsIntoBlock = passages[passages.indexOf(paragraph) + 1]?.kind === "code";
  const sentences = sentencesOf(paragraph.text).filter(
    (text) =>
      isUnderPurpose ||
      /\b(?:use|follow|run) (?:[\w-]+ ){0,3}(?:when|if|after)\b/i.test(text) ||
      /^this (?:runbook|procedure|guide|page|document)\b/i.test(text) ||
      (leadsIntoBlock && /^(?:if|when) .*:$/i.test(text)),
  );

  const lines = paragraph.text.split("\n").map(stripMarkup);
  return sentences.map((text) => {
    const offset = lines.findIndex((line) => line.includes(text.slice(0, 12)));
    return { line: paragraph.line + Math.max(0, offset), text };
  });
}

function outlineOfCode(code: Code, lines: readonly NumberedText[]): Outline {
  const firstCodeLine = lines.find(({ text }) => !/^\s*(?:#|\/[/*]|\*|---|set -|$)/.test(text))?.line ?? Infinity;
  const comments = lines.filter(({ line, text }) => line < firstCodeLine && /^(?!#!|set -).*\p{L}/u.test(text));
  const hasPlays = lines.some(({ text }) => /^[- ] hosts:/.test(text));
  const playNames = hasPlays ? lines.filter(({ text }) => /^[- ] name:/.test(text)) : [];

  return {
    passages: [],
    lines,
    commands: actingCommandsOf(code).map(actingPartOf),
    titles: [...comments.slice(0, 1), ...playNames.slice(0, 1)],
    statements: comments,
  };
}

function actingPartOf({ line, text }: NumberedText): NumberedText {
  return { line, text: withoutMessages(text).replaceAll(/[ \t]#.*/g, "") };
}
