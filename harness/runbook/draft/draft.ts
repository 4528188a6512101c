/** Writes guesses and questions into a plan. Keeps its answers and comments. */
import { posix } from "node:path";
import { Document, visit } from "yaml";
import { hostsOf, namesHost } from "../markdown/hosts.ts";
import { locationReaderFor } from "./location-reader.ts";
import { savedFilesOf } from "../plan/check-snapshots.ts";
import { globOf, isLiteralPath } from "../commands/snapshots.ts";
import { parsePlan, UNANSWERED, type Entry, type RunbookSource } from "../plan/plan-file.ts";
import { buildPlan, SAME_SHELL, type Plan } from "../plan/plan.ts";
import { unskippedBlocks } from "../plan/skipped-text.ts";
import type { Question } from "../plan/question.ts";
import type { Block } from "../markdown/blocks.ts";
import type { Section } from "../markdown/sections.ts";
import { ETCDCTL_VARIABLES } from "../plan/steps.ts";
import { machineNames, OWN_VARIABLE, type RunEnv } from "../plan/values.ts";
import { formatPlan, insert, parsePlanDocument, setNew } from "./document.ts";
import { guessEntries, UNNAMED } from "./entries.ts";
import { askAboutDiagnosticCommands } from "./diagnostic-commands.ts";
import { suggestMachine } from "./machines.ts";
import { quoteOf } from "../plan/quotes.ts";
import { askAboutNewSections, hasLostSkippedText } from "./text-changes.ts";
import { chooseSections, type BackupChoice, type Sections } from "./sections.ts";
import { blocksOf } from "../markdown/markdown.ts";
import { restoredFileOf } from "./backups.ts";

/** Common values of runbooks, each with what stands for it on the default machines. */
const DEFAULT_MACHINE_VALUES = [
  { pattern: /^http:\/\/$/, value: "https://" },
  { pattern: /^\.\w/, value: "" },
  { pattern: /^\W*(?:priv(?:ate)?|ssh)[_-]?key\W*$/i, value: "/root/.ssh/id_ed25519" },
  { pattern: /^\/.*\bca\.(?:crt|pem)$/, value: "/etc/etcd/pki/ca.crt" },
  { pattern: /^\/.*key(?:\.pem)?$/, value: "/etc/etcd/pki/client.key" },
  { pattern: /^\/.*\.(?:crt|pem)$/, value: "/etc/etcd/pki/client.crt" },
] as const;

/** Common placeholders of runbooks, each with the variable that stands for it. */
const PLACEHOLDER_VALUES = [
  // Any other id is a question: the failed member's would correct a runbook that removes the wrong member.
  {
    pattern: /^\W*(?:(?:bad|failed|broken|corrupt|unhealthy)[_-])?(?:member[_-]?)?id\W*$/i,
    value: "$FAILED_MEMBER_ID",
  },
  { pattern: /^\W*(?:own[_-])?peer[_-]?url\W*$/i, value: "$PEER_URL" },
  { pattern: /^\W*(?:(?:node|host|member)[_-]?name|host)\W*$/i, value: "$NODE_NAME" },
  { pattern: /^\W*(?:node|host|member)[_-]?(?:ip|address)\W*$/i, value: "$NODE_ADDRESS" },
] as const;

/** A command that removes a node, from its verb on. */
const REMOVAL = /\b(?:remove-node|member remove|delete nodes?)\b[^]*/;

/** An answer can raise a new question, such as one about a value's host. */
const MAX_ROUNDS = 5;

/** What the user has chosen for a new plan. */
export interface DraftChoices {
  /** What it does before the fault. Without it, the plan asks where the backup is. */
  readonly backup?: BackupChoice | undefined;
  /** Default: the whole page. */
  readonly section?: Section | undefined;
  /** Set if the drill leaves only one machine for the blocks that name none, as in a cluster of one. */
  readonly onlyMachine?: string | undefined;
}

/**
 * Drafts a new plan, or adds what an existing one lacks.
 * @param runbook the runbook's path, relative to the plan.
 * @returns the plan's text.
 */
export function draftPlan(
  source: RunbookSource,
  runbook: string,
  env: RunEnv | null,
  planOf: (source: RunbookSource) => Plan,
  choices: DraftChoices = {},
): string {
  const { section } = choices;
  // A second plan for one page begins as a file that only names the page.
  const isNew = source.planText === null || (section !== undefined && source.plan.steps === undefined);
  const document = isNew ? newPlan(source, runbook, env, choices) : parsePlanDocument(source.planText ?? "");
  const currentSource = (): RunbookSource => ({ ...source, ...parsePlan(source.planFile, formatPlan(document)) });

  if (isNew) {
    const drafted = currentSource();
    askAboutDiagnosticCommands(document, buildPlan(drafted).plannedCommands, drafted);
  } else {
    askAboutNewSections(document, source);
  }
  const asksAboutNewBlocks = !isNew && hasLostSkippedText(source);

  for (let round = 0; round < MAX_ROUNDS; round++) {
    const current = currentSource();
    const blocks = unskippedBlocks(current);
    const draft = {
      document,
      source: current,
      env,
      blocks,
      asksAboutNewBlocks,
      onlyMachine: choices.onlyMachine,
      guesses: guessEntries(blocks, locationReaderFor(current, env)),
    };

    addMachines(draft);
    const plan = planOf(currentSource());
    const questions = plan.questions.filter((question) => !wouldOverrule(question, choices));

    // Only the user knows where the backup is. A path from the restore would test the runbook against itself.
    if (questions.some(({ topic }) => topic === "backup") && !document.has("before")) {
      insert(document, ["before"], [{ snapshot: UNANSWERED, on: UNANSWERED }]);
      continue;
    }

    for (const question of inAnswerOrder(questions)) {
      if (!answerWithBackup(question, plan, draft)) answer(question, plan, draft);
    }

    if (formatPlan(document) === current.planText) break;
  }
  return formatPlan(document);
}

/** Whether the draft's answer would undo what the user has told `init`, which asks for the backup and the RPO. */
function wouldOverrule({ topic }: Question, { backup }: DraftChoices): boolean {
  return (topic === "backup" && backup === "none") || (topic === "rpo" && backup !== undefined);
}

/** Entries are inserted first and from the end, so that the paths of the others stay valid. */
function inAnswerOrder(questions: readonly Question[]): readonly Question[] {
  const needsEntry = (question: Question): boolean => ["block", "command"].includes(question.topic);
  const indexOf = ({ after }: Question): number => Number(after?.[1] ?? -1);

  const insertions = questions.filter(needsEntry).sort((a, b) => indexOf(a) - indexOf(b) || a.line - b.line);
  return [...insertions.toReversed(), ...questions.filter((question) => !needsEntry(question))];
}

/** Divides the entries into those of the backup's section and those of the recovery. */
function divideEntries(
  guesses: Draft["guesses"],
  { backupLines, savingLine }: Sections,
): { before?: Entry[]; steps: Entry[] } {
  const entriesOf = (isWanted: (block: Block) => boolean): Entry[] =>
    [...guesses].flatMap(([block, entries]) => (isWanted(block) ? entries : []));
  const isBackup = ({ line }: Block): boolean => backupLines.has(line);

  const before = entriesOf(isBackup);
  const steps = entriesOf((block) => !isBackup(block));
  const saving = entriesOf(({ line }) => line === savingLine);

  // A mark that stands too early would excuse the loss of writes from before the backup.
  const blockEntries = before.filter(({ block, skip }) => block !== undefined && skip === undefined);
  const backup = blockEntries.find((entry) => saving.includes(entry)) ?? blockEntries[0];
  if (backup === undefined) return { steps: [...before, ...steps] };

  return { before: before.with(before.indexOf(backup), { ...backup, backup: true }), steps };
}

function newPlan(source: RunbookSource, runbook: string, env: RunEnv | null, choices: DraftChoices): Document {
  const { backup, section } = choices;
  const sections = chooseSections(blocksOf(source.text, source.file), env, backup, section);
  const { skip } = sections;
  const guesses = guessEntries(unskippedBlocks({ ...source, plan: { runbook, skip } }), locationReaderFor(source, env));
  const document = new Document({
    runbook,
    ...divideEntries(guesses, sections),
    ...(typeof backup === "object" && { before: ["run" in backup ? { ...backup, backup: true } : backup] }),
    skip: Object.keys(skip).length > 0 ? skip : undefined,
  });

  // Each entry of a list takes one line.
  visit(document, {
    Map: (key, map) => {
      map.flow = typeof key === "number";
    },
  });

  document.commentBefore = [
    ` This draft plan tells Drillbook how to run your runbook. To answer each "${UNANSWERED}" and confirm the plan, run \`drillbook read --accept\` in a terminal.`,
    ...(env === null
      ? []
      : [` Machines that you can use in "on" and "machines": ${machineNames(env, "recovery").join(", ")}.`]),
    " Values can refer to any machine. For example, a machine n1 has $N1_NAME, $N1_ADDRESS, $N1_CLIENT_URL, $N1_PEER_URL and $N1_MEMBER_ID.",
    " For the machine that runs the command, use $NODE_NAME, $NODE_ADDRESS, $CLIENT_URL or $PEER_URL.",
  ].join("\n");
  return parsePlanDocument(formatPlan(document));
}

interface Draft extends Pick<DraftChoices, "onlyMachine"> {
  /** Whether a block without an entry may be one that the plan used to skip. */
  readonly asksAboutNewBlocks: boolean;
  readonly document: Document;
  readonly source: RunbookSource;
  readonly env: RunEnv | null;
  readonly blocks: readonly Block[];
  readonly guesses: ReadonlyMap<Block, readonly Entry[]>;
}

/** Adds each word of an `on` that is not a machine of the drill. */
function addMachines(draft: Draft): void {
  const { env, source } = draft;
  const { before = [], machines = {}, steps = [] } = source.plan;
  const known = new Set([
    SAME_SHELL,
    UNANSWERED,
    "workstation",
    "each member",
    ...(env === null ? [] : machineNames(env, "recovery")),
  ]);
  const guessed = new Set([...draft.guesses.values()].flat().map(({ on }) => on));

  for (const { on } of [...before, ...steps]) {
    if (on === undefined || on in machines) continue;

    // The user may name the backup's hosts as the runbook does.
    const isOfRunbook = (words: string): boolean => guessed.has(on) || namesHost(words, source);
    const unknown = on.split(/,\s*/).filter((words) => !known.has(words) && isOfRunbook(words));
    for (const words of unknown) addMachine(words, draft);
  }
}

function addMachine(words: string, draft: Draft): void {
  const { document, env, source } = draft;

  // An address refers to its host, so that one answer covers both.
  const host = hasSite(env) ? undefined : hostsOf(source).nameByAddress.get(words);
  if (host !== undefined) {
    if (env?.nodes.includes(host) !== true) addMachine(host, draft);
    setNew(document, ["machines", words], host);
    return;
  }

  const isNamed = !words.startsWith(UNNAMED);
  const suggestion = isNamed ? suggestMachine(words, source, env) : draft.onlyMachine;
  setNew(document, ["machines", words], suggestion ?? UNANSWERED);
}

/** Writes a guess or a `?` where the question's answer belongs. */
function answer(question: Question, plan: Plan, draft: Draft): void {
  const { document } = draft;
  const { rule, subject = "", topic } = question;

  if (rule === "unknown-api-host") {
    setNew(document, ["machines", subject], UNANSWERED);
  } else if (topic === "machine") {
    addMachine(subject, draft);
  } else if (rule === "no-loss-allowed") {
    setNew(document, ["promises", "rpo"], "1h");
  } else if (rule === "no-certificates") {
    if (!hasSite(draft.env)) insert(document, ["variables"], etcdctlVariablesFor(draft.source));
  } else if (topic === "value" || topic === "variable") {
    setNew(document, ["values", subject], suggestValue(subject, blockOf(question, draft), draft) ?? UNANSWERED);
  } else if (topic === "block") {
    addBlockEntries(question, plan, draft);
  } else if (topic === "command") {
    addCommandEntry(question, draft);
  }
}

/** With the user's site, a draft translates no path, host or URL: a stale runbook would then fit the machines. */
function hasSite(env: RunEnv | null): boolean {
  return env?.inventory?.origin === "site";
}

function blockOf({ line, path }: Question, { blocks }: Draft): Block | undefined {
  if (path !== undefined) return undefined;
  return blocks.findLast((block) => block.kind === "code" && block.line <= line);
}

function suggestValue(name: string, block: Block | undefined, { env, blocks }: Draft): string | undefined {
  // Whether a real shell has such a variable, only the user knows.
  if (OWN_VARIABLE.test(name)) return undefined;

  const suggestions = hasSite(env) ? PLACEHOLDER_VALUES : [...DEFAULT_MACHINE_VALUES, ...PLACEHOLDER_VALUES];
  const value = suggestions.find(({ pattern }) => pattern.test(name))?.value;
  if (value === undefined) return undefined;
  if (value === "$FAILED_MEMBER_ID" && env?.roles.recovery.includes("failed") === false) return undefined;
  if (!OWN_VARIABLE.test(value.slice(1))) return value;

  // `member add` usually runs on one machine and names another.
  const isInMemberAdd = block?.commands.some(({ text }) => text.includes("member add") && text.includes(name)) === true;
  return isInMemberAdd || namesRemovedNode(name, blocks) ? undefined : value;
}

/** That node is never the machine at hand. A value holds for the whole runbook, so every block counts. */
function namesRemovedNode(name: string, blocks: readonly Block[]): boolean {
  const commands = blocks.flatMap((block) => block.commands);
  return commands.some(({ text }) => REMOVAL.exec(text)?.[0].includes(name) === true);
}

function addBlockEntries(question: Question, { plannedCommands }: Plan, draft: Draft): void {
  const block = blockOf(question, draft);
  if (block === undefined) return;

  // A section that has no entry yet also needs its steps in prose. Its first block brings all of them.
  const section = draft.blocks.filter((other) => other.headings.join() === block.headings.join());
  const isNewSection = !section.some(({ line }) => plannedCommands.some((planned) => planned.block === line));
  if (isNewSection && block !== section.find(({ kind }) => kind === "code")) return;

  const guesses = (isNewSection ? section : [block]).flatMap((part) => draft.guesses.get(part) ?? []);
  const asQuestion = (entry: Entry): Entry => (entry.on === undefined ? entry : { ...entry, on: UNANSWERED });
  insert(draft.document, question.after ?? [], draft.asksAboutNewBlocks ? guesses.map(asQuestion) : guesses);
}

/** Adds `{ command, run: "?" }` below the block's entry, unless the command has an entry there. */
function addCommandEntry(question: Question, draft: Draft): void {
  const { after = [], line } = question;
  const commands = blockOf(question, draft)?.commands ?? [];
  const command = commands.findLast((candidate) => candidate.line <= line);
  if (command === undefined || line >= command.line + command.text.split("\n").length) return;

  const quote = quoteOf(command, commands);
  const [list = "", index] = after;
  const entries = (draft.document.toJS() as Record<string, Entry[]>)[list] ?? [];
  for (const entry of entries.slice(Number(index) + 1)) {
    if (entry.command === quote) return;
    if (entry.command === undefined) break;
  }

  insert(draft.document, after, [{ command: quote, run: UNANSWERED }]);
}

/** Puts the backup in the place of a restored file that has a placeholder or an example's date. @returns whether it did. */
function answerWithBackup(
  { rule, subject = "" }: Question,
  { plannedCommands }: Plan,
  { document, blocks, source }: Draft,
): boolean {
  if (rule !== "placeholder" && rule !== "other-snapshot") return false;

  const restored = restoredFileOf({ commands: blocks.flatMap(({ commands }) => commands) }) ?? "";
  const preparation = plannedCommands.filter(({ how, part }) => part === "preparation" && how !== "skipped");
  const [saved = ""] = savedFilesOf(preparation.map(({ command }) => command));
  const glob = globOf(saved);
  const isAboutRestored = restored.includes(subject) && source.text.includes(restored);
  if (!isAboutRestored || saved.includes(subject) || !/^\/[\w./*-]+$/.test(glob)) return false;

  // Two different plain paths or directories may be the runbook's mistake.
  if (isLiteralPath(saved) && isLiteralPath(restored)) return false;

  const folder = posix.dirname(restored);
  if (posix.isAbsolute(folder) && isLiteralPath(folder) && !posix.matchesGlob(folder, posix.dirname(glob))) {
    return false;
  }

  setNew(document, ["values", restored], isLiteralPath(saved) ? saved : `$(ls -t ${glob} | head -1)`);
  return true;
}

/** etcdctl refuses a flag whose variable is set, so the shells of a runbook with `--endpoints` cannot have that one. */
function etcdctlVariablesFor({ text }: RunbookSource): string[] {
  return text.includes("--endpoints")
    ? ETCDCTL_VARIABLES.filter((name) => name !== "ETCDCTL_ENDPOINTS")
    : ["ETCDCTL_*"];
}
