/** Guesses which blocks are steps, and where each runs. */
import { leadingCall } from "../commands/calls.ts";
import { shellsAfter } from "../commands/shells.ts";
import type { Command } from "../commands/split.ts";
import { normalizeLocation, type LocationReader, type HostMention } from "../markdown/locations.ts";
import { headingOf, type Block } from "../markdown/blocks.ts";
import { UNANSWERED, type Entry } from "../plan/plan-file.ts";
import { SAME_SHELL } from "../plan/plan.ts";
import { blockEntries } from "./block-entries.ts";
import { checksAfterStart } from "./checks.ts";
import { proposeLocation } from "./machines.ts";
import { findProseStep } from "./prose.ts";
import { paragraphQuoteOf } from "../plan/quotes.ts";

const API_CLIENTS = new Set(["oc", "d8", "helm", "velero"]);

/** How the draft calls a machine that the text does not name. The user must say which one it is. */
export const UNNAMED = "the unnamed machine";

/** Where the last block that runs has left off. */
interface LastBlock {
  readonly block: Block;
  readonly on: string;
  /** Whether the text has named that machine. */
  readonly isNamed: boolean;
  readonly shells: readonly string[];
}

/** Guesses the entries of each block, and of each paragraph that is a step. */
export function guessEntries(blocks: readonly Block[], reader: LocationReader): ReadonlyMap<Block, readonly Entry[]> {
  const entriesByBlock = new Map<Block, readonly Entry[]>();
  const checks = checksAfterStart(blocks);
  const hostMentions = reader.hostMentionsIn(blocks);
  const names = new MachineNames();
  let last: LastBlock | undefined;
  // The paragraphs since the last block or heading, nearest first.
  let prose: string[] = [];

  for (const block of blocks) {
    const { kind, text } = block;
    if (kind === "markup") {
      if (/^\s*#/.test(text)) prose = [];
      continue;
    }
    if (kind === "text" && !text.startsWith("|")) prose.unshift(text);

    const hostMention = hostMentions.get(block);
    const stated = statedMachine(block, hostMention, last);
    const hasOwnLocation = hostMention !== undefined && !hostMention.isHeading && hostMention.locations.length > 0;
    const shells = hasOwnLocation ? [] : shellsStillOpen(block, prose, last);
    const machine = names.choose(block, stated);
    const on = machineInShell(block, shells) ?? machine;

    if (kind === "text") {
      const entry = paragraphEntry(block, on, blocks);
      if (entry !== undefined) entriesByBlock.set(block, [entry]);
      continue;
    }

    const entries = blockEntries(block, on, prose[0] ?? "", checks, reader);
    entriesByBlock.set(block, entries);
    prose = [];
    if (entries[0]?.skip === undefined) {
      const lastMachine = lastMachineOf(entries) ?? machine;
      const isNamed = lastMachine !== machine || (stated !== undefined && !hasOnlySsh(block));
      last = { block, on: lastMachine, isNamed, shells: shellsAfterBlock(block, on === SAME_SHELL ? shells : []) };
      names.use(lastMachine);
    }
  }
  return entriesByBlock;
}

function lastMachineOf(entries: readonly Entry[]): string | undefined {
  return entries.findLast(({ on }) => on !== undefined && on !== SAME_SHELL)?.on;
}

function shellsAfterBlock({ commands }: Block, shellsBefore: readonly string[]): readonly string[] {
  return commands.reduce((shells, { text }) => shellsAfter({ command: text, shells }), shellsBefore);
}

function paragraphEntry(paragraph: Block, on: string, blocks: readonly Block[]): Entry | undefined {
  const later = blocks.slice(blocks.indexOf(paragraph) + 1);
  const restOfSection = later.filter((block) => block.kind !== "markup" && isSameSection(block, paragraph));
  const step = findProseStep(paragraph, restOfSection);
  if (step === undefined) return undefined;

  const quote = paragraphQuoteOf(paragraph, step.quote, blocks);
  return quote === undefined ? undefined : { text: quote, on, run: step.command ?? UNANSWERED };
}

/** The machine that the text gives a block, `?` if that is unclear, or undefined if its section has named none. */
function statedMachine(
  block: Block,
  hostMention: HostMention | undefined,
  last: LastBlock | undefined,
): string | undefined {
  // It does not matter where `ssh` is typed.
  if (startsWithLogin(block)) return "workstation";

  const named = hostMention && proposeLocation(hostMention);
  if ((named ?? UNANSWERED) === UNANSWERED && hasOnlySsh(block)) return "workstation";

  // After "On etcd-a", a block that follows "Then:" may be for etcd-a, or for the heading's machines.
  const previous = last?.isNamed === true && isSameSection(last.block, block) ? last.on : undefined;
  if (named === undefined) return previous && UNANSWERED;

  const isAmbiguous = previous !== undefined && normalizeLocation(previous) !== normalizeLocation(named);
  if (hostMention?.isHeading === true && isAmbiguous) return UNANSWERED;

  const reachesHosts = hasOnly(block, ({ text }) => /^(?:ssh|scp) /.test(text));
  return reachesHosts && /^(?:all|each|every|an?) /.test(named) ? "workstation" : named;
}

/** Gives each machine one name, so that the user is asked for it once. */
class MachineNames {
  readonly #spellings = new Map<string, string>();
  /** The blocks between two named machines share an unnamed one. */
  #unnamed: string | undefined = UNNAMED;
  #hasUnnamed = false;

  choose(block: Block, stated: string | undefined): string {
    if (stated !== undefined) return this.#firstSpellingOf(stated);
    if (hasOnly(block, usesOnlyApi) && block.commands.some(callsApi)) return `${UNNAMED} with kubectl`;

    const heading = (headingOf(block) ?? "").replaceAll(/[^\p{L}\p{N} ]/gu, "").trim();
    return this.#unnamed ?? `${UNNAMED} in ${heading || `line ${block.line}`}`;
  }

  /** Call it for each block that runs. */
  use(name: string): void {
    if (name === `${UNNAMED} with kubectl` || name === "workstation") return;

    if (name.startsWith(UNNAMED)) {
      this.#unnamed = name;
      this.#hasUnnamed = true;
    } else if (this.#hasUnnamed) {
      this.#unnamed = undefined;
    }
  }

  /** "All nodes" and "each node" are the same. A host is also replaced in commands, so its spelling counts. */
  #firstSpellingOf(words: string): string {
    if (/[\d,]/.test(words) || words === "workstation") return words;

    const key = normalizeLocation(words);
    if (!this.#spellings.has(key)) this.#spellings.set(key, words);
    return this.#spellings.get(key) ?? words;
  }
}

/** The shells that the last block has left open, if the block seems to go on in them. */
function shellsStillOpen(block: Block, prose: readonly string[], last: LastBlock | undefined): readonly string[] {
  if (last === undefined || startsWithLogin(block) || /\bexit\b/i.test(prose.join())) return [];
  if (isSameSection(last.block, block)) return last.shells;

  const { headings } = block;
  const isSameChapter = headings.length > 2 && last.block.headings[1] === headings[1];
  return isSameChapter && !hasOnly(block, runsAnywhere) ? last.shells : [];
}

/**
 * Undefined if no shell is open. A block that calls the program which opened the shell, such as `kubectl` after
 * `kubectl exec`, may be meant for a second terminal.
 */
function machineInShell({ commands }: Block, shells: readonly string[]): string | undefined {
  const login = shells.at(-1);
  if (login === undefined) return undefined;

  const [program] = leadingCall(login);
  return commands[0] !== undefined && programOf(commands[0]) === program ? UNANSWERED : SAME_SHELL;
}

function isSameSection(a: Block, b: Block): boolean {
  return headingOf(a) === headingOf(b);
}

function hasOnly({ commands }: Block, isMatch: (command: Command) => boolean): boolean {
  return commands.length > 0 && commands.every(isMatch);
}

function startsWithLogin({ commands }: Block): boolean {
  const command = commands[0]?.text ?? "";
  return command.startsWith("ssh ") && shellsAfter({ command, shells: [] }).length > 0;
}

function hasOnlySsh(block: Block): boolean {
  return startsWithLogin(block) || hasOnly(block, ({ text }) => text.startsWith("ssh "));
}

/** Whether the command only assigns a variable, or reaches the cluster over the network. */
function runsAnywhere(command: Command): boolean {
  return usesOnlyApi(command) || ["ssh", "scp"].includes(programOf(command));
}

function usesOnlyApi(command: Command): boolean {
  return /^(?:export )?\w+=[^\s(]*$/.test(command.text) || callsApi(command);
}

function callsApi(command: Command): boolean {
  const program = programOf(command);
  return program.startsWith("kubectl") || API_CLIENTS.has(program);
}

function programOf({ text }: Command): string {
  return leadingCall(text.replace(/^\w+=\$\(|^cat <<.*\| */, ""))[0] ?? "";
}
