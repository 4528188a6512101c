/** Finds mistakes in a runbook without running it. Each rule is based on a mistake in a published runbook. */
import type { DrillFacts } from "../../analysis/explain/index.ts";
import type { Diagnostic } from "../../core/index.ts";
import { argumentsOf, hasSubcommand } from "../commands/calls.ts";
import { PLACEHOLDER, type Command } from "../commands/split.ts";
import { blocksOf } from "../markdown/markdown.ts";
import type { Block } from "../markdown/blocks.ts";
import type { PlannedCommand } from "../plan/planned-command.ts";
import { matchesIn, type NumberedText } from "./numbered-text.ts";
import { noteMistakes } from "./mistakes.ts";
import { FLAG_WITH_DASH } from "./typography.ts";

interface LintInput {
  readonly lines: readonly NumberedText[];
  readonly commands: readonly Command[];
  readonly blocks: readonly Block[];
  /** Whether the runbook is plain text that was saved from a browser and has no markup. */
  readonly isPlainText: boolean;
}

type RuleHit = Pick<Diagnostic, "line" | "message">;
type LintRule = (text: LintInput) => readonly RuleHit[];

const RESOURCE_VERBS = ["get", "delete", "scale", "annotate", "describe", "patch", "label"];
const NAMESPACED_RESOURCES = new Set(
  [
    "pod pods pvc sts statefulset statefulsets deploy deployment deployments lease leases",
    "secret secrets cm configmap configmaps svc etcd",
  ].flatMap((names) => names.split(" ")),
);

/** If more commands than this lack a namespace, the runbook seems to rely on the default. */
const MAX_SHARE_WITHOUT_NAMESPACE = 0.3;

const ERROR_RULES: Readonly<Record<string, LintRule>> = {
  "missing-backslash": ({ commands }) =>
    findHits(
      maskQuotesAndComments(commands).filter(({ text }) => !/<<|=\(|--help/.test(text)),
      /(?<=[^\\\n]\n[ \t]*)--[a-z][\w-]*/g,
      (flag) => `${flag} is not part of the command: the line above must end in a backslash.`,
    ),
  "typographic-dash": ({ blocks, lines }) =>
    findHits(linesOutsideShellCode(blocks, lines), FLAG_WITH_DASH, wrongDashMessage),
  "blank-in-selector": ({ commands }) =>
    findHits(
      commands,
      /(?<=\s(?:-l|--selector)[ =])[^\s"']+, +[\w./-]+=/g,
      () => "The space after the comma ends the selector. Remove it.",
    ),
  "missing-namespace": findMissingNamespaces,
  "unclosed-fence": ({ blocks }) =>
    blocks.flatMap(({ line, unclosedAt }) =>
      unclosedAt === undefined
        ? []
        : [{ line: unclosedAt, message: `The block of line ${line} has no closing fence.` }],
    ),
};

const NOTE_LEVEL_RULES: Readonly<Record<string, LintRule>> = {
  "fence-as-text": findFencesShownAsText,
  "joined-lines": ({ commands }) =>
    findHits(
      maskQuotesAndComments(commands),
      / \\ +(?=[\w-])/g,
      () => "There is a backslash in the middle of the line. Check whether two lines were joined by mistake.",
    ),
  "does-not-wait": findMissingWaits,
  "example-value": ({ commands }) =>
    findHits(
      commands,
      /^\w+=\S*xxx\S*/g,
      (text) =>
        `${text} looks like an example value. If you paste it unchanged, the shell accepts it without an error.`,
    ),
  placeholder: findPlaceholderMistakes,
  "static-pods-not-restarted": findRenewalWithoutRestart,
};

/**
 * Applies all lint rules to a runbook's text. Returns at most one finding per rule and line.
 * @param plannedCommands what its plan runs, if it has one.
 * @param drill what is known about its drill, if it has one.
 */
export function lint(
  source: string,
  file: string,
  blocks: readonly Block[] = blocksOf(source, file),
  plannedCommands: readonly PlannedCommand[] = [],
  drill?: DrillFacts,
): readonly Diagnostic[] {
  const lines = source.split("\n").map((text, index) => ({ line: index + 1, text }));
  const input = {
    lines,
    blocks,
    commands: blocks.flatMap(({ commands }) => commands),
    isPlainText: file.endsWith(".txt"),
  };

  const findings = Object.entries({ ...ERROR_RULES, ...NOTE_LEVEL_RULES }).flatMap(([rule, applyRule]) => {
    const severity = rule in ERROR_RULES ? "error" : "note";
    const messageByLine = new Map(applyRule(input).map(({ line, message }) => [line, message]));
    return [...messageByLine].map(([line, message]): Diagnostic => ({ file, line, rule, severity, message }));
  });
  return [...findings, ...noteMistakes(blocks, file, plannedCommands, drill)];
}

/** A reader may also copy a flag from prose, or from a block of settings. */
function linesOutsideShellCode(blocks: readonly Block[], lines: LintInput["lines"]): LintInput["lines"] {
  const shellLines = blocks
    .filter(({ commands }) => commands.length > 0)
    .flatMap(({ line, text, textLine = line }) => text.split("\n").map((_, index) => textLine + index));

  const isShellCode = new Set(shellLines);
  return lines.filter(({ line }) => !isShellCode.has(line));
}

function findMissingNamespaces({ commands }: LintInput): readonly RuleHit[] {
  const setsDefault = commands.some(({ text }) => /oc project |set-context|kubens /.test(text));
  if (setsDefault) return [];

  const namespaced = commands.filter(({ text }) => argumentsOf(["kubectl", "oc"], text).some(actsInNamespace));
  const missing = namespaced.filter(({ text }) => !/\s(?:-n|--namespace|-A|--all-namespaces)/.test(text));
  if (missing.length > MAX_SHARE_WITHOUT_NAMESPACE * namespaced.length) return [];

  const message = `The command has no -n, unlike ${namespaced.length - missing.length} others. It acts in the default namespace.`;
  return missing.map(({ line }) => ({ line, message }));
}

function actsInNamespace(args: readonly string[]): boolean {
  if (hasSubcommand(args, "exec", "logs", "rsh")) return true;

  // A resource may be written as `pod/a` or `pods,svc`.
  const namesResource = args.some((word) => NAMESPACED_RESOURCES.has(word.split(/\W/)[0] ?? ""));
  return namesResource && hasSubcommand(args, ...RESOURCE_VERBS);
}

/** In CommonMark, a fence four spaces deeper than the text of its list item is part of an indented block. */
function findFencesShownAsText({ isPlainText, lines, blocks }: LintInput): readonly RuleHit[] {
  const message = "The code fence is indented so far that some Markdown renderers show it as plain text.";
  if (isPlainText) return findHits(lines, /^ *```/g, () => message);

  const indentOf = (line: number): number => lines[line - 1]?.text.search(/\S/) ?? 0;
  return blocks.flatMap(({ info, items, line }, index) => {
    const isInsideMarkup = items.includes("");
    if (info === undefined || isInsideMarkup) return [];

    // For CommonMark, `a.` starts no item.
    const itemText = items.findLast((text) => /^[^a-z]/.test(text));
    const item = itemText === undefined ? undefined : blocks.slice(0, index).findLast(({ text }) => text === itemText);
    const margin = item === undefined ? 0 : indentOf(item.line) + item.text.search(/(?<= )\S/);
    return indentOf(line) >= margin + 4 ? [{ line, message }] : [];
  });
}

function findMissingWaits({ commands, lines }: LintInput): readonly RuleHit[] {
  const message = "The comment says wait, but the command returns at once.";

  return commands.flatMap(({ line, text }) => {
    const saysWait = /^\s*#.*\bwait\b/i.test(lines[line - 2]?.text ?? "");
    const returnsAtOnce = /^(?:kubectl|oc) get (?!.* (?:-w|--watch))/.test(text);
    return saysWait && returnsAtOnce ? [{ line, message }] : [];
  });
}

/** https://kubernetes.io/docs/tasks/administer-cluster/kubeadm/kubeadm-certs/#manual-certificate-renewal */
function findRenewalWithoutRestart({ commands }: LintInput): readonly RuleHit[] {
  const calls = (programs: readonly string[], { text }: Command, ...subcommands: readonly string[]): boolean =>
    argumentsOf(programs, text).some((args) => hasSubcommand(args, ...subcommands));
  const restartsPods = (command: Command): boolean =>
    calls(["crictl", "docker", "nerdctl"], command, "stop", "stopp", "rm", "rmp", "restart") ||
    /manifests|\breboot\b|\bp?kill/.test(command.text);

  const renewal = commands.findLast((command) => calls(["kubeadm"], command, "certs renew"));
  if (renewal === undefined) return [];

  const rest = commands.slice(commands.indexOf(renewal));
  if (rest.some(restartsPods)) return [];

  const { line } = rest.find((command) => calls(["systemctl"], command, "restart kubelet")) ?? renewal;
  const message =
    "No command restarts the control plane, so it keeps its old certificates. Restarting the kubelet does not restart static pods. Move their manifests out of /etc/kubernetes/manifests and back.";
  return [{ line, message }];
}

function findPlaceholderMistakes({ commands }: LintInput): readonly RuleHit[] {
  const placeholders = new Set(commands.flatMap(({ text }) => text.match(PLACEHOLDER) ?? []));
  const typoMessage = (word: string, intended: string): string | undefined =>
    placeholders.has(intended) ? `${word} may be a typo. Elsewhere, the runbook uses ${intended}.` : undefined;
  const redirectMessage = (word: string): string =>
    `If you paste ${word} unchanged, the shell treats it as a file redirection.`;

  return [
    ...findHits(commands, /(?<=\s-n )[\w-]+/g, (word) => typoMessage(word, `<${word}>`)),
    ...findHits(commands, /<[\w-]+-\d>/g, (word) => typoMessage(word, word.replace(/-\d>/, ">"))),
    ...findHits(commands, /<\/[\w/-]+>|(?<=\w-)<[A-Z-]+>/g, redirectMessage),
  ];
}

/** @param describe returns the message for a match, or undefined if that is no mistake. */
function findHits(
  texts: readonly NumberedText[],
  pattern: RegExp,
  describe: (match: string) => string | undefined,
): readonly RuleHit[] {
  return matchesIn(texts, pattern).flatMap(({ line, text }) => {
    const message = describe(text);
    return message === undefined ? [] : [{ line, message }];
  });
}

function maskQuotesAndComments(commands: readonly Command[]): LintInput["lines"] {
  return commands.map(({ line, text }) => ({
    line,
    text: text.replaceAll(/"[^"]*"|'[^']*'|[ \t]#.*/g, (quotedText) => quotedText.replaceAll(/./g, "x")),
  }));
}

function wrongDashMessage(flag: string): string {
  return `${flag} begins with a typographic dash, so it won't work as a flag. Use plain hyphens.`;
}
