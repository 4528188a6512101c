/** Separates a code block's commands from prompts, comments and sample output. */
import { forEachChild, parse, type ParsedScript, type SyntaxNode } from "unbash";

/** One complete shell command, possibly spanning several lines. */
export interface Command {
  readonly line: number;
  readonly text: string;
  /** The host name in the command's shell prompt, if any. */
  readonly host: string | null;
  /** The comment lines directly above the command. */
  readonly comment: string;
}

/** The commands of a code block, and its lines that look like their output. */
export interface BlockContent {
  readonly commands: readonly Command[];
  readonly output: readonly Command[];
}

/** Programs that often appear in runbooks and cannot be mistaken for English words. */
export const PROGRAM_PATTERN =
  "kubectl|oc|d8|helm|talosctl|kubeadm|etcdctl|etcdutl|microk8s|rke2|k3s|systemctl|journalctl|docker|crictl|sudo|ssh|scp|rsync|rm|cp|mv|ls|cd|tar|sed|mkdir|chown|chmod|bash|curl|jq|pkill|killall|ln|dd|openssl|apt-get|yum|dnf|ansible-playbook|echo|printf|chattr";

/** Recognizes a command outside a shell code block. */
export const STARTS_WITH_PROGRAM: RegExp = new RegExp(
  String.raw`^(?:(?:\[.*?\])?[$#] )?(?:(?:${PROGRAM_PATTERN}|service(?= \S+ (?:re)?st(?:art|op))) \S|(?:export )?\w+=\S|for \w+ in |cat <<)`,
);

/** Matches the placeholders `<name>` in any script, `<<NAME>>` and `{{ name }}`. */
export const PLACEHOLDER: RegExp =
  /<<[\w-]+>>|(?<!<)<[A-Za-z/](?:[\w ./:@'-]*[\w/])?>|(?<!<)<(?=[^<>\n]*[^ -~\t\n])[^\s<>][^<>\n#]*>|\{\{ ?(?!end|else)[A-Za-z][\w-]* ?\}\}/g;

/** Matches shell prompts: `$ `, `host$ `, `host $ `, `user@host:~# `, `[user@host dir]# `, `sh-4.4# `. */
const SHELL_PROMPT =
  /^\s*(?:\[(?:[\w.-]+@)?([\w.-]+)[^\]]*\][$#]|(?:ba)?sh-[\d.]+[$#]|(?:[\w.-]+@)?([\w.-]+)(?::\S*?)?(?: ?\$|#)|[$%])\s+(?=\S)/;
/** Matches a command that has no prompt, ignoring case. Does not match output such as `etcdctl version: 3.5`. */
const BARE_CMD = new RegExp(
  String.raw`^\s*(?:${PROGRAM_PATTERN}|(?:find|cat|export)(?= [/.$<A-Z])|service(?= \S+ (?:re)?st(?:art|op)$)) (?![\w-]+: )`,
  "i",
);
const OUTPUT_TABLE_HEADER = /^\s*(?:[A-Z][A-Z-]+(?:\s+|$)){2,}$/;
/** Matches sample output: `Snapshot saved`, `key: value`, `+---+`, `8e9e05c5, started`, `INFO[0000]`, `--flag`. */
const OUTPUT =
  /^\s*(?:[A-Z][a-z]+\b(?!=)|[\w.-]+(?: [Vv]ersion)?[:,](?:\s|$)|[|+●-]|\{"|\.{3}|https?:|[A-Z]+\[\d|\d+[\s.:/-]|\w+-[\w-]*=|\[\w+\]\s*$|[^ -~\t])/;

/**
 * Extracts the commands from a code block, in order.
 * @param isShell whether the fence names a shell. If not, a block that begins with sample output has no commands.
 */
export function commandsOf(block: string, firstLine: number, isShell = true): BlockContent {
  const lines = normalizeRootPrompts(block.split("\n"), isShell);
  const hasPrompts = SHELL_PROMPT.test(lines.find((line) => SHELL_PROMPT.test(line) || line.includes("<<")) ?? "");
  const [commands, output]: [Command[], Command[]] = [[], []];
  let comment = "";
  let isInOutputTable = false;
  for (let row = 0; row < lines.length; row++) {
    const lineText = lines[row] ?? "";
    const prompt = SHELL_PROMPT.exec(lineText);
    isInOutputTable =
      OUTPUT_TABLE_HEADER.test(lineText) ||
      (isInOutputTable && lineText.trim() !== "" && !STARTS_WITH_PROGRAM.test(lineText));
    if (/^\s*(?:#|$)/.test(lineText)) {
      comment += lineText.replace(/^\s*#*/, "");
      continue;
    }
    if (
      prompt === null &&
      !BARE_CMD.test(lineText) &&
      ((hasPrompts && lines.slice(0, row).some((earlierLine) => SHELL_PROMPT.test(earlierLine))) ||
        isInOutputTable ||
        OUTPUT.test(lineText))
    ) {
      const startsWithSampleOutput = !isShell && !hasPrompts && commands.length === 0;
      if (startsWithSampleOutput && !lines.some((line) => BARE_CMD.test(line) || SHELL_PROMPT.test(line))) break;
      output.push({ line: firstLine + row, text: lineText.trim(), host: null, comment: "" });
      continue;
    }
    const line = firstLine + row;
    let text = lineText.slice(prompt?.[0].length).trimStart();
    // Join a line of flags to its command even if the backslash is missing. The step then fails as it would if pasted.
    while (row + 1 < lines.length && (isUnfinished(text) || /^\s*--[a-z]\S*(?: \S+)*\s*$/.test(lines[row + 1] ?? "")))
      text += `\n${hasPrompts ? lines[++row]?.replace(/^> /, "") : lines[++row]}`;
    commands.push({ line, text: text.trimEnd(), host: prompt?.[1] ?? prompt?.[2] ?? null, comment: comment.trim() });
    comment = "";
  }
  return { commands, output };
}

/** Treats `# ` as root's prompt instead of a comment if every command in the block starts with `# `. */
function normalizeRootPrompts(lines: readonly string[], isShell: boolean): readonly string[] {
  const commands = lines.filter(
    (line) =>
      STARTS_WITH_PROGRAM.test(line) || BARE_CMD.test(line) || (isShell && /^[a-z./]/.test(line) && !OUTPUT.test(line)),
  );
  const usesHashAsPrompt = commands.length > 0 && commands.every((line) => line.startsWith("# "));
  return usesHashAsPrompt ? lines.map((line) => line.replace(/^# (?![A-Z][a-z])/, "$ ")) : lines;
}

/** Whether the command continues on the next line, e.g. after a backslash, an open quote or a here-document. */
export function isUnfinished(text: string): boolean {
  if (/\\\s*$/.test(text)) return true;
  return syntaxNodes(text).some((node) =>
    node.type === "Script"
      ? /^(?:expected (?:'|command)|unterminated)/.test(node.errors?.[0]?.message ?? "")
      : node.type === "HereDoc" && node.closing === undefined,
  );
}

/** Parses a command. A placeholder counts as a word. */
export function parseCommand(text: string): ParsedScript {
  return parse(text.replaceAll(PLACEHOLDER, (name) => "…".repeat(name.length)));
}

/** Every node of the command's syntax tree, parents first. */
export function syntaxNodes(text: string): readonly SyntaxNode[] {
  const nodes: SyntaxNode[] = [];
  const visit = (node: SyntaxNode): void => {
    nodes.push(node);
    forEachChild(node, visit);
  };
  visit(parseCommand(text));
  return nodes;
}
