/** Chooses the quote with which a plan's entry refers to a part of the runbook. */
import type { Command } from "../commands/split.ts";
import { hasQuote, stripMarkup } from "../markdown/blocks.ts";

const MAX_CHARACTERS_PER_WORD = 12;

/** Returns words that only this command of the block has. */
export function quoteOf(command: Command, commands: readonly Command[]): string {
  const candidates = [
    shortQuote(command.text),
    shortQuote(command.text, 8),
    /--name[= ]\S+/.exec(command.text)?.[0] ?? "",
    command.comment,
  ];

  const isUnique = (quote: string): boolean =>
    quote !== "" && commands.filter(({ comment, text }) => hasQuote(`${comment}\n${text}`, quote)).length === 1;
  return candidates.find(isUnique) ?? command.text;
}

/** The first words, without a leading `sudo`. */
export function shortQuote(text: string, wordCount = 4): string {
  const [firstLine = ""] = text.trim().split("\n");
  const command = stripMarkup(firstLine).replace(/^(?:sudo (?!-|su\b)|ETCDCTL_API=3 )+/, "");

  const firstWords = command.split(" ").slice(0, wordCount).join(" ");
  return firstWords.slice(0, wordCount * MAX_CHARACTERS_PER_WORD).replace(/[\s,:]+$/, "");
}
