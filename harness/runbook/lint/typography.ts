/** Finds the characters that a word processor or a wiki puts in place of the shell's quotes, hyphens and spaces. */
import { forEachChild, type SyntaxNode } from "unbash";
import { unique, type Diagnostic } from "../../core/index.ts";
import { innerScriptOf, inputOf, lineOf, type ScriptSource } from "../commands/inner-script.ts";
import { messagesIn } from "../commands/messages.ts";
import { parseCommand } from "../commands/split.ts";

/** A flag with several words that begins with a typographic dash. Unlike a lone dash, it is never punctuation. */
export const FLAG_WITH_DASH: RegExp = /(?<=^|[\s`"'=])[–—]-?[a-z]+(?:-[a-z]+)+(?![\w–—-])/g;

/** In `"a”`, the typographic quote does not close the plain one. */
const QUOTE_LEFT_OPEN = /[“”](?<=^"[^"“\n]*.)(?=[^"\n]*(?:\n|$))|’(?<=^'[^'‘\n]*.)(?!\p{L})(?=[^'\n]*(?:\n|$))/gu;

const QUOTED_TYPES: ReadonlySet<string> = new Set(["SingleQuoted", "DoubleQuoted", "AnsiCQuoted", "HereDocBody"]);

/** Each match begins with the wrong character. */
type Patterns = Partial<Record<"quoted" | "unquoted", RegExp>>;

interface CharacterRule {
  readonly rule: string;
  /** `printed` text is only shown to a person, as by `echo`. */
  readonly patterns: Readonly<Record<"printed" | "used", Patterns>>;
  readonly describe: (word: string, codePoints: string) => string;
  readonly fix: string;
}

const DASH: CharacterRule = {
  rule: "typographic-dash",
  patterns: {
    used: {
      unquoted: /[\u2010-\u2015\u2212]/g,
      quoted: new RegExp(`(?<=^["'])[–—](?=-?[A-Za-z])|${FLAG_WITH_DASH.source}`, "g"),
    },
    printed: {},
  },
  describe: (word, codePoints) => `${word} has a typographic dash (${codePoints}), which is not a hyphen.`,
  fix: 'Replace it with "-" or "--".',
};

const QUOTE: CharacterRule = {
  rule: "typographic-quote",
  patterns: {
    used: { unquoted: /[‘’‚‛“”„‟«»]/g, quoted: QUOTE_LEFT_OPEN },
    // In `echo “a; b”`, the quotes do not protect the text. The apostrophe in `echo it’s done` does no harm.
    printed: { unquoted: /[‘‚“„]/g, quoted: QUOTE_LEFT_OPEN },
  },
  describe: (word, codePoints) => `${word} has a typographic quote (${codePoints}), which bash takes as plain text.`,
  fix: `Replace each one with " or '.`,
};

const SPACE: CharacterRule = {
  rule: "invisible-character",
  patterns: { used: { unquoted: /(?! )[\p{Z}\p{Cf}]/gu, quoted: /[\u00ad\u200b\u2060\ufeff]/g }, printed: {} },
  describe: (word) => `${word} has a no-break space or an invisible character, which bash takes as part of the word.`,
  fix: "Delete it, or type a plain space in its place.",
};

/** A quoted string, or a part of a word that has no quotes and no expansions. */
interface Piece extends ScriptSource {
  readonly isQuoted: boolean;
  readonly isPrinted: boolean;
}

/** Returns at most one finding per rule and line. Comments are no part of a command, so they have none. */
export function findTypographicCharacters(file: string, sources: readonly ScriptSource[]): readonly Diagnostic[] {
  const pieces = sources.filter(({ text }) => /\P{ASCII}/u.test(text)).flatMap(piecesOf);

  return [DASH, QUOTE, SPACE].flatMap((characterRule) => {
    const { describe, fix, rule } = characterRule;
    const hits = pieces.flatMap((piece) => hitsIn(piece, characterRule));

    return [...Map.groupBy(hits, ({ line }) => line)].map(([line, hitsOfLine]): Diagnostic => {
      const word = hitsOfLine[0]?.word ?? "";
      const characters = hitsOfLine.filter((hit) => hit.word === word).map(({ character }) => character);
      const message = describe(withVisibleSpaces(word), unique(characters).map(codePointOf).join(", "));
      return { file, line, rule, severity: "error", message, fix };
    });
  });
}

function hitsIn(piece: Piece, rule: CharacterRule): readonly { line: number; word: string; character: string }[] {
  const pattern = rule.patterns[piece.isPrinted ? "printed" : "used"][piece.isQuoted ? "quoted" : "unquoted"];
  if (pattern === undefined) return [];

  return [...piece.text.matchAll(pattern)].map(({ 0: [character = ""], index }) => {
    const before = piece.text.slice(0, index).split(/[ \t\n]/);
    const after = piece.text.slice(index).split(/[ \t\n]/);
    return { line: lineOf(index, piece), word: `${before.at(-1)}${after[0]}`, character };
  });
}

/** Also lists the pieces of the scripts that it gives to `ssh` or to another shell. */
function piecesOf(source: ScriptSource): readonly Piece[] {
  const script = parseCommand(source.text);
  const messages = new Set(messagesIn(script, source.text));
  const innerScriptNodes = new Set<SyntaxNode>();
  const pieces: Piece[] = [];

  const visit = (node: SyntaxNode, outer: Pick<Piece, "isPrinted" | "isQuoted">): void => {
    const inner = node.type === "Command" ? innerScriptOf(node, inputOf(node, source), source) : undefined;
    if (inner !== undefined) {
      pieces.push(...piecesOf(inner));
      for (const innerNode of inner.nodes) innerScriptNodes.add(innerNode);
    }

    const isQuoted = QUOTED_TYPES.has(node.type) || (outer.isQuoted && node.type !== "Script");
    // An inner script has its own pieces, so only its outer quotes matter here.
    const isPrinted = outer.isPrinted || messages.has(node) || innerScriptNodes.has(node);

    const isText = QUOTED_TYPES.has(node.type) || (!isQuoted && isLiteral(node));
    if (isText && "text" in node) pieces.push({ text: node.text, line: lineOf(node.pos, source), isQuoted, isPrinted });

    forEachChild(node, (child) => visit(child, { isQuoted, isPrinted }));
  };

  visit(script, { isQuoted: false, isPrinted: false });
  return pieces;
}

function isLiteral(node: SyntaxNode): boolean {
  return node.type === "Literal" || (node.type === "Word" && node.parts === undefined);
}

function withVisibleSpaces(word: string): string {
  return word.replaceAll(/[\p{Z}\p{Cf}]/gu, (character) => `<${codePointOf(character)}>`);
}

function codePointOf(character: string): string {
  const hex = (character.codePointAt(0) ?? 0).toString(16).toUpperCase();
  return `U+${hex.padStart(4, "0")}`;
}
