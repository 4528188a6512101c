/** Decides which lines of a code block are commands. */
import { readWithRootPrompt } from "../commands/root-prompt.ts";
import { commandsOf, type BlockContent } from "../commands/split.ts";
import type { Block } from "./blocks.ts";

/** The content of prose, and of code in another language than the shell's. */
export const NO_COMMANDS: BlockContent = { commands: [], output: [], comments: [] };

const SHELL_LANGUAGES = new Set(["sh", "bash", "zsh", "shell"]);
const OTHER_LANGUAGES = new Set(
  "yaml yml json jsonc log output toml ini env properties conf systemd mermaid diff python go ruby sql xml hcl promql".split(
    " ",
  ),
);

/** A block without its place on the page. */
export type UnplacedBlock = Omit<Block, "headings" | "items" | "line" | "tab">;

/** @param textLine the line on which the text begins. */
export function codeBlock(text: string, textLine: number, language: string): UnplacedBlock {
  const code = { kind: "code", text, textLine } as const;
  if (OTHER_LANGUAGES.has(language.toLowerCase()) || isEtcdEnvironmentFile(text)) return { ...code, ...NO_COMMANDS };

  const isShell = SHELL_LANGUAGES.has(language.toLowerCase());
  const content = commandsOf(text, textLine, isShell);
  return { ...code, ...content, rootPrompt: readWithRootPrompt(text, textLine, isShell, content) };
}

/** The lines of such a file would have no effect if they ran as commands. */
function isEtcdEnvironmentFile(text: string): boolean {
  if (!/ETCD_(?:INITIAL_CLUSTER_STATE|FORCE)/.test(text)) return false;

  const lines = text.split("\n").map((line) => line.trim());
  const settings = lines.filter((line) => line !== "" && !line.startsWith("#"));
  return settings.every((line) => /^ETCD_(?:INITIAL|FORCE|LISTEN|ADVERTISE|NAME|DATA_DIR)\w*=/.test(line));
}
