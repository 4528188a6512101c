/** Splits a runbook into paragraphs and code blocks. */
import { frontMatterOf, withoutFrontMatter } from "../../ledger/index.ts";
import { startsWithProgram } from "../commands/lines.ts";
import { isUnfinished } from "../commands/split.ts";
import type { Block } from "./blocks.ts";
import { codeBlock, NO_COMMANDS } from "./code-block.ts";
import { MarkdownReader } from "./reader.ts";
import { refuseDeepMarkdown } from "./nesting.ts";

const TOP_LEVEL = { headings: [], items: [], tab: null } as const;

/** Applying a plan asks for the blocks of the same page many times, and parsing it is slow. */
let lastPage: { readonly text: string; readonly file: string; readonly blocks: readonly Block[] } | undefined;

/** Splits a runbook into blocks. A `.txt` file, or one without blocks and headings, is read as plain text. */
export function blocksOf(text: string, file: string): readonly Block[] {
  if (lastPage?.text !== text || lastPage.file !== file) lastPage = { text, file, blocks: splitPage(text, file) };
  return lastPage.blocks;
}

function splitPage(text: string, file: string): readonly Block[] {
  const lines = withoutFrontMatter(text).split(/\r\n|\r|\n/);
  if (file.endsWith(".txt")) return splitPlainText(lines);

  refuseDeepMarkdown(file, lines);

  const blocks = new MarkdownReader(lines).read();
  const isMarkdown = blocks.some(({ kind }) => kind === "code") || /^#+ /m.test(text);
  if (!isMarkdown) return splitPlainText(lines);

  const frontMatter = frontMatterOf(text);
  if (frontMatter === "") return blocks;
  return [{ ...TOP_LEVEL, ...NO_COMMANDS, kind: "markup", line: 1, text: frontMatter }, ...blocks];
}

/** Plain text has no fences or headings, so a line counts as code if it begins with a known program. */
function splitPlainText(lines: readonly string[]): readonly Block[] {
  const blocks: Block[] = [];

  for (let index = 0; index < lines.length; index++) {
    const line = index + 1;
    const text = (lines[index] ?? "").trim();
    const command = text.replace(/^# /, "");

    if (!startsWithProgram(command)) {
      if (/\w/.test(text)) blocks.push({ ...TOP_LEVEL, ...NO_COMMANDS, kind: "text", line, text });
      continue;
    }

    // Append lines until the command parses. A loop that was flattened to one line never would.
    const isFlattenedLoop = command.endsWith(" done");
    const body = [command];
    while (index + 1 < lines.length && isUnfinished(body.join("\n"))) {
      if (isFlattenedLoop) break;
      index++;
      body.push(lines[index] ?? "");
    }

    const code = [text, ...body.slice(1)].join("\n");
    blocks.push({ ...TOP_LEVEL, ...codeBlock(code, line, "sh"), line });
  }
  return blocks;
}
