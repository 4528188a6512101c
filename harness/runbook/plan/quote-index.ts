/** Finds the blocks that have a quote, without searching the whole page for each. */
import { comparableTextOf, type Block } from "../markdown/blocks.ts";

/** A quote may start and end inside a word, so the index holds every run of this many characters. */
const PIECE_LENGTH = 4;

interface IndexedBlock {
  readonly block: Block;
  readonly text: string;
}

/** Returns a search with the rules of `hasQuote`. It lists the blocks in their order. */
export function quoteSearchIn(blocks: readonly Block[]): (quote: string) => readonly Block[] {
  const all = blocks.map((block) => ({ block, text: comparableTextOf(block.text || "(empty)") }));
  const blocksByPiece = new Map<string, IndexedBlock[]>();

  for (const indexed of all) {
    for (const piece of piecesOf(indexed.text)) {
      const withPiece = blocksByPiece.get(piece) ?? [];
      withPiece.push(indexed);
      blocksByPiece.set(piece, withPiece);
    }
  }

  return (quote) => {
    const wanted = comparableTextOf(quote);
    const candidateLists = [...piecesOf(wanted)].map((piece) => blocksByPiece.get(piece) ?? []);
    const fewest = candidateLists.reduce((shortest, list) => (list.length < shortest.length ? list : shortest), all);

    return fewest.filter(({ text }) => text.includes(wanted)).map(({ block }) => block);
  };
}

function piecesOf(text: string): ReadonlySet<string> {
  const pieces = new Set<string>();
  for (let end = PIECE_LENGTH; end <= text.length; end++) pieces.add(text.slice(end - PIECE_LENGTH, end));
  return pieces;
}
