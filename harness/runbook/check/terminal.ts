/** Finds the commands that need manual intervention. In a drill, nobody sits at the terminal. */
import type { SyntaxNode } from "unbash";
import { argumentsOf, hasSubcommand, sshOperands, wordsOf, type Words } from "../commands/calls.ts";
import type { ProgramCall } from "../commands/list-calls.ts";
import { excerpt } from "../markdown/blocks.ts";
import { severityOf, type Hits, type Surroundings } from "./rule.ts";
import { isInteractive, isPrompt } from "../commands/interactive.ts";

const ETCDCTL_FORMATS = new Set(["table", "json", "fields", "simple"]);

export function* checkTerminal(call: ProgramCall, { hasAnswers }: Surroundings): Hits {
  const severity = severityOf(call.isCertain);
  const subject = excerpt(call.text);

  if (isEndless(call)) {
    yield { rule: "endless-command", severity, subject, message: `"${subject}" never ends.` };
  } else if (followsContainer(call)) {
    const message = `"${subject}" ends only when its container does.`;
    yield { rule: "endless-command", severity: "warning", subject, message };
  }

  if (isInteractive(call)) {
    yield { rule: "interactive-command", severity, subject, message: `"${subject}" needs interactive input.` };
  }
  if (isPrompt(call) && !hasAnswers) {
    yield { rule: "unanswered-prompt", severity, message: '"read" needs interactive input.' };
  }
}

/** Whether the call runs until the user interrupts it. */
function isEndless(call: ProgramCall): boolean {
  const { node, parents, text, words } = call;
  if ([...parents, node].some(limitsWait)) return false;

  return (
    words[0] === "watch" ||
    runsEtcdInForeground(call) ||
    argumentsOf(["get"], text).some(hasWatchFlag) ||
    argumentsOf(["tail", "journalctl"], text).flat().some(isFollowFlag) ||
    argumentsOf(["etcdctl"], text).some((args) => hasSubcommand(args, "watch"))
  );
}

/** The log of a job ends, and that of a server does not. */
function followsContainer({ node, parents, text }: ProgramCall): boolean {
  return argumentsOf(["logs"], text).flat().some(isFollowFlag) && ![...parents, node].some(limitsWait);
}

function runsEtcdInForeground({ parents: [script], words: [program, ...args] }: ProgramCall): boolean {
  if (program !== "etcd" || args.length === 0 || hasSubcommand(args, "--version", "--help")) return false;

  // A missing backslash may have cut the `&` off. That is the runbook's mistake, which the drill must show.
  return script?.type !== "Script" || script.commands.at(-1)?.background !== true;
}

function limitsWait(node: SyntaxNode): boolean {
  if (node.type === "Statement") return node.background === true;
  if (node.type !== "Command") return false;

  const words = wordsOf(node);
  const detaches = words.includes("setsid") || (words.includes("ssh") && sshOptionsIn(words).includes("-f"));
  return detaches || words.some((word) => /\btimeout(?: |$)/.test(word));
}

function sshOptionsIn(words: Words): Words {
  const args = words.slice(words.indexOf("ssh") + 1);
  return args.slice(0, args.length - sshOperands(args).length);
}

/** For etcdctl, `-w` chooses the format. */
function hasWatchFlag(args: Words): boolean {
  return args.some(
    (word, index) => word === "--watch" || (word === "-w" && !ETCDCTL_FORMATS.has(args[index + 1] ?? "")),
  );
}

function isFollowFlag(word: string): boolean {
  return word === "--follow" || /^-[a-z]*[fF][a-z]*$/.test(word);
}
