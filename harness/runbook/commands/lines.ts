/** Tells commands from sample output by how a line begins. Such a line need not be valid shell. */

/** Programs that often appear in runbooks and cannot be mistaken for English words. */
export const COMMON_PROGRAMS: ReadonlySet<string> = new Set(
  [
    "kubectl oc d8 helm talosctl kubeadm etcdctl etcdutl microk8s rke2 k3s docker crictl",
    "systemctl journalctl sudo pkill killall apt-get yum dnf ansible-playbook",
    "ssh scp rsync curl openssl bash echo printf jq sed",
    "rm cp mv ls cd tar mkdir chown chmod chattr ln dd",
  ].flatMap((names) => names.split(" ")),
);

const PROMPTS = [
  /^\s*\[(?:[\w.-]+@)?([\w.-]+)[^\]]*\][$#]\s+(?=\S)/, // [user@host dir]#
  /^\s*(?:ba)?sh-[\d.]+[$#]\s+(?=\S)/, // sh-4.4#
  /^\s*(?:[\w.-]+@)?([\w.-]+)(?::\S*?)?(?: ?\$|#)\s+(?=\S)/, // host$ or user@host:~#
  /^\s*[$%]\s+(?=\S)/,
];

const OUTPUT_STARTS = [
  /^[A-Z][a-z]+\b(?!=)/, // Snapshot saved
  /^[\w.-]+(?: [Vv]ersion)?[:,](?:\s|$)/, // key: value, or 8e9e05c5, started
  /^[|+-]/, // a table, or a flag
  /^(?:\{"|\.{3}|https?:)/,
  /^[A-Z]+\[\d/, // INFO[0000]
  /^\d+[\s.:/-]/, // a date or an address
  /^\w+-[\w-]*=/, // data-dir=/a
  /^\[\w+\]\s*$/, // [Service]
];

/** The shell prompt with which the line begins. */
export function promptOf(line: string): { readonly length: number; readonly host: string | undefined } | undefined {
  for (const pattern of PROMPTS) {
    const match = pattern.exec(line);
    if (match !== null) return { length: match[0].length, host: match[1] };
  }
  return undefined;
}

export function hasPrompt(line: string): boolean {
  return promptOf(line) !== undefined;
}

/** Recognizes a command outside a shell code block. */
export function startsWithProgram(line: string): boolean {
  const command = line.replace(/^(?:\[.*?\])?[$#] /, "");
  const program = /^(\S+) \S/.exec(command)?.[1] ?? "";

  const isServiceCall = /^service \S+ (?:re)?st(?:art|op)/.test(command);
  const isShellSyntax = /^(?:(?:export )?\w+=\S|for \w+ in |cat <<)/.test(command);
  return COMMON_PROGRAMS.has(program) || isServiceCall || isShellSyntax;
}

/** Recognizes a command that has no prompt, in any case of letters. */
export function isBareCommand(line: string): boolean {
  const [, program = "", args = ""] = /^\s*(\S+) (.*)/.exec(line.toLowerCase()) ?? [];

  // `etcdctl version: 3.5` is output.
  if (/^[\w-]+: /.test(args)) return false;
  if (["find", "cat", "export"].includes(program)) return /^[/.$<a-z]/.test(args);
  if (program === "service") return /^\S+ (?:re)?st(?:art|op)$/.test(args);
  return COMMON_PROGRAMS.has(program);
}

/** A line that begins with a script's name, such as `Verify.sh` or `01-restore.sh`, is a command. */
export function looksLikeOutput(line: string): boolean {
  if (/^\s*[\w./-]+\.(?:sh|bash|py|pl)(?:\s|$)/.test(line)) return false;

  const startsOutsideAscii = /^\s*[^ -~\t]/.test(line);
  return startsOutsideAscii || OUTPUT_STARTS.some((start) => start.test(line.trimStart()));
}

/** Recognizes a line such as `NAME   READY   STATUS`. */
export function isTableHeader(line: string): boolean {
  return /^\s*(?:[A-Z][A-Z-]+(?:\s+|$)){2,}$/.test(line);
}

const QUOTED = String.raw`"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|\\.`;
const QUOTED_OR_COMMENT = new RegExp(String.raw`(${QUOTED})|(?<!\S)#(?!!).*`, "g");

/** Removes the comments of a command, and those of the settings in its here-document. The lines keep their numbers. */
export function withoutComments(text: string): string {
  return text.replaceAll(QUOTED_OR_COMMENT, "$1");
}

/** Removes the indentation that all lines have in common. */
export function dedent(lines: readonly string[]): readonly string[] {
  const indents = lines.filter((line) => line.trim() !== "").map((line) => line.search(/[^ \t]/));
  const margin = indents.reduce((smallest, indent) => Math.min(smallest, indent), Infinity);
  return lines.map((line) => line.slice(margin));
}

/** The line as a reader sees it: with plain spaces for no-break ones, and without invisible characters. */
export function withPlainSpaces(line: string): string {
  return line.replaceAll(/\p{Zs}/gu, " ").replaceAll(/\p{Cf}/gu, "");
}
