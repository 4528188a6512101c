/** The questions that the user must answer before a plan can run. Branch on a question's `rule`, not its message. */
import { didYouMean, listOf, unknownName, type Diagnostic } from "../../core/index.ts";
import type { CommandRule } from "../check/rule-names.ts";
import { excerpt } from "../markdown/blocks.ts";
import type { PlanPath, RunbookSource } from "./plan-file.ts";

/** What would settle a question. A `mistake` is in the plan itself. */
type Topic = "answer" | "command" | "machine" | "mistake" | "review" | "value" | "variable";

interface Wording<Details> {
  readonly topic: Topic;
  readonly message: (details: Details) => string;
  /** How to answer in the plan. It is left out where the user answers in another way. */
  readonly fix: string | ((details: Details) => string) | undefined;
}

function about<Details>(
  topic: Topic,
  message: (details: Details) => string,
  fix?: Wording<Details>["fix"],
): Wording<Details> {
  return { topic, message, fix };
}

/** The machine, value or variable in question; or the command as it is written. */
type Subject = { readonly subject: string };
/** Words of the runbook. */
type Quote = { readonly quote: string };
type Name = { readonly name: string };
/** The names that would have been right. */
type Known = { readonly known: readonly string[] };
type Why = { readonly why: string };
type Lines = { readonly lines: readonly number[] };

const GIVE_VALUE = 'Add a replacement under "values" in the plan.';
export const REPLACE_COMMAND = 'In the plan, use "run" to replace the command, or "skip" to skip it.';
export const SAVE_OUTPUT =
  'If an earlier command prints it, add "saveOutput: NAME" to that command\'s entry, and use $NAME as the value.';
export const MAP_TO_LOAD_BALANCER =
  'For the address in front of the control planes, answer "load balancer" under "machines".';
export const USE_LOAD_BALANCER = "For the address in front of the control planes, use $LOAD_BALANCER_ADDRESS.";
export const NO_LOAD_BALANCER = "The drill has no load balancer. Only kind() with several control planes has one.";

/** @param known empty without a drill. */
function chooseMachines(known: readonly string[]): string {
  if (known.length === 0) {
    return 'Replace the "?" with a machine of your drill, such as "workstation" or "each member".';
  }
  return `Replace the "?" with one or more of: ${known.join(", ")}.`;
}

const WORDINGS = {
  // Entries that do not fit the runbook.
  "unknown-section": about<Name & Known>(
    "mistake",
    ({ name, known }) => `There is no section "${name}".${didYouMean(name, known)}`,
  ),
  "ambiguous-section": about<Name & Lines & Known>(
    "mistake",
    ({ name, lines }) => `"${name}" matches the headings on lines ${lines.join(", ")}.`,
    ({ known }) => `Name each section that you skip by its anchor: ${known.join(", ")}.`,
  ),
  "shifted-anchor": about<Name & { line: number; otherLine: number; otherName: string }>(
    "answer",
    ({ line, name, otherLine }) =>
      `One of the sections on lines ${line} and ${otherLine} is new, and "${name}" now skips the first. Which is part of this recovery?`,
    ({ otherName }) =>
      `For the first, change the name to "${otherName}". For the second, add its entries. For neither, also skip "${otherName}".`,
  ),
  "unknown-block": about<Quote & Lines>(
    "mistake",
    ({ quote }) => `No code block contains "${quote}", unless it is in a skipped section.`,
    "Correct the quote, or remove the entry.",
  ),
  "ambiguous-block": about<Quote & Lines>(
    "mistake",
    ({ quote, lines }) => `"${quote}" matches the blocks on lines ${lines.join(", ")}.`,
    "Quote words that only one block has, or the whole block.",
  ),
  "block-without-command": about<{ blockLine: number }>(
    "mistake",
    ({ blockLine }) => `The block on line ${blockLine} has no shell command.`,
    'Add "run" with the command to run, or "skip" with a reason.',
  ),
  "ambiguous-command": about<Quote & { count: number; blockLine: number }>(
    "mistake",
    ({ quote, count, blockLine }) => `"${quote}" matches ${count} commands of the block on line ${blockLine}.`,
    "Use text that appears in exactly one command.",
  ),
  "unknown-paragraph": about<Quote & Lines>(
    "mistake",
    ({ quote }) => `No paragraph contains "${quote}", unless it is in a skipped section.`,
    "Correct the quote, or remove the entry. To select a comment in a code block, put the entry below that block's.",
  ),
  "ambiguous-paragraph": about<Quote & Lines>(
    "mistake",
    ({ quote, lines }) => `"${quote}" matches lines ${lines.join(", ")}.`,
    "Use a longer quote that matches only one paragraph.",
  ),
  "out-of-order": about<Quote & { line: number; otherLine: number; entryLine: number }>(
    "answer",
    ({ entryLine, line, otherLine, quote }) =>
      `The plan runs "${quote}" (line ${line}) and the step on line ${otherLine} in another order than the runbook. That step's entry is on line ${entryLine} of the plan.`,
    "Put the entries in the runbook's order. If a reader would follow the plan's order, say why: add \"reason\" to this entry.",
  ),

  // Entries and fields that have no effect.
  "entry-without-effect": about<Why>("mistake", ({ why }) => `This entry has no effect, because ${why}.`, "Remove it."),
  "field-without-effect": about<Name & Why>(
    "mistake",
    ({ name, why }) => `"${name}" has no effect here, because ${why}.`,
    ({ name }) => `Remove "${name}" from this entry.`,
  ),
  "with-without-effect": about<Name>(
    "mistake",
    ({ name }) => `"${name}" under "with" changes no command that this entry runs.`,
    'Correct or remove it. A key matches only whole words, such as "--name=a". To choose the machine, use "on".',
  ),
  "value-without-effect": about<Name & { word: string | undefined }>(
    "mistake",
    ({ name }) => `"${name}" under "values" matches nothing in the runbook's code blocks or the plan's commands.`,
    ({ word }) => (word === undefined ? "Correct or remove it." : `A key matches only whole words, such as "${word}".`),
  ),
  "unused-directory": about(
    "mistake",
    () => '"workingDirectory" has no effect, because no command runs on the workstation.',
    'Remove it. On another machine, change the directory with a "text" entry that has "run: cd PATH".',
  ),
  "needless-reason": about(
    "mistake",
    () => '"reason" has no effect here, because this entry runs in the runbook\'s order.',
    'Remove "reason" from this entry.',
  ),

  // Entries that are incomplete or misplaced.
  "belongs-before": about(
    "mistake",
    () =>
      'Move this entry to "before". An entry under "steps" must have "block", "command" or "text", and cannot be the backup.',
  ),
  "cannot-name-cluster": about(
    "mistake",
    () => '"namesCluster" is only valid under "steps", in an entry with "on: workstation".',
  ),
  "command-without-block": about(
    "mistake",
    () => 'A "command" entry must follow a "block" entry that has neither "run" nor "skip".',
  ),
  "paragraph-without-action": about("mistake", () => 'A "text" entry needs "run" or "skip".'),
  "preparation-without-machine": about("mistake", () => 'Add "on" to say which machines run this entry.'),
  "step-without-machine": about<Quote>("mistake", ({ quote }) => `Add "on" to say where "${quote}" runs.`),

  // Entries that do not fit the drill.
  "unknown-choice": about<Name & Known>("mistake", ({ name, known }) => unknownName("choice", name, known)),
  "unknown-machine": about<Name & Known>("mistake", ({ name, known }) => unknownName("machine", name, known)),
  "unknown-machine-before-fault": about<Name & Known>(
    "mistake",
    ({ name, known }) => `Before the fault: ${unknownName("machine", name, known)}`,
  ),
  "unknown-machine-in-variable": about<Subject & Name & Known>(
    "mistake",
    ({ subject, name, known }) => `$${subject}: ${unknownName("machine", name, known)}`,
  ),
  "unknown-directory": about<Name & Known>(
    "mistake",
    ({ name, known }) => `The workstation gets no tracked file in "${name}".${didYouMean(name, known)}`,
    'Write the path from the root of your repository, and add its files to git. If your site lists "trackedFiles", or the drill has allowOutside, list the directory there.',
  ),
  "no-load-balancer": about("mistake", () => NO_LOAD_BALANCER, "Use one of the drill's machines instead."),

  // Saved outputs.
  "output-not-saved": about<Name>(
    "mistake",
    ({ name }) => `This command uses $${name} before any step has saved it.`,
    ({ name }) => `Move "saveOutput: ${name}" to a command that ends before this one starts.`,
  ),
  "output-as-command": about<Name>(
    "mistake",
    ({ name }) => `$${name} would run as a command, but a saved output is only passed as data.`,
    'Write the command under "run", and save only its argument, such as the token.',
  ),
  "output-of-other-machines": about<Name & { machines: string }>(
    "mistake",
    ({ machines, name }) =>
      `$${name} is saved on ${machines}, each with its own value, but this command may run elsewhere.`,
    "Run both commands on the same machines. To share one value, save it on only one machine.",
  ),
  "output-name-taken": about<Name>(
    "mistake",
    ({ name }) => `The drill's shells already have a variable $${name}.`,
    'Choose another name for "saveOutput".',
  ),
  "output-of-shell": about<Name>(
    "mistake",
    ({ name }) => `$${name} cannot be saved from a command that opens or leaves a shell.`,
    'Move "saveOutput" to a "command" entry for the command that prints the value.',
  ),
  "output-with-exit-code": about<Name>(
    "mistake",
    ({ name }) => `$${name} cannot be saved from either of two commands that are connected by $?.`,
    'Combine them into one command with "run".',
  ),
  "output-with-other-field": about(
    "mistake",
    () => 'A command with "saveOutput" cannot have "mayFail: true", "expect: failure", "namesCluster" or "snapshot".',
  ),

  // The backup.
  "two-backups": about(
    "mistake",
    () => 'Either "backup" in drill.ts or "before" in the plan can run before the fault, but not both.',
    'Remove one of them. An entry that only looks something up, such as the backup\'s name, can move to the start of "steps".',
  ),
  "unmarked-backup": about("mistake", () => "Which entry takes the backup?", 'Add "backup: true" to it.'),
  "no-backup": about(
    "answer",
    () => "The drill needs a backup.",
    'Under "before" in the plan, add the block that takes your backup, or { snapshot: PATH, on: MACHINE }.',
  ),
  "other-snapshot": about<Subject & Known>(
    "answer",
    ({ subject, known }) => `No step provides ${subject}. The backup is ${known.join(", ")}.`,
    'Add the step that copies it. If the path is only an example, map it under "values". To try it anyway, add { command: snapshot restore, expect: success } below its block.',
  ),
  "snapshot-elsewhere": about<Subject>(
    "answer",
    ({ subject }) => `Only one machine saves ${subject}, and no step copies it to the others.`,
    "Add the step that copies it. To try it anyway, add { command: snapshot restore, expect: success } below its block.",
  ),
  "no-loss-allowed": about(
    "answer",
    () => "Restoring a backup loses the writes made after it, but the drill's RPO is 0s.",
    "Set your RPO in the plan, for example with promises: { rpo: 1h }.",
  ),

  // A `?` in the plan.
  "unanswered-backup-machines": about<Known>(
    "answer",
    () => "On which hosts does your backup job leave its snapshot?",
    ({ known }) => chooseMachines(known),
  ),
  "unanswered-backup-file": about(
    "answer",
    () => "At which path does your backup job leave its snapshot?",
    'Replace the "?" with that path, such as /var/backups/etcd.db.',
  ),
  "unanswered-machine": about<Name & Lines & Known>(
    "answer",
    ({ name, lines }) => {
      const use = `${lines.length === 1 ? "line" : "lines"} ${lines.join(", ")}`;
      return `Which machine is meant by "${name}"${lines.length === 0 ? "" : ` (${use})`}?`;
    },
    ({ known }) => chooseMachines(known),
  ),
  "unanswered-value": about<Name>(
    "answer",
    ({ name }) => `Which value should the drill use for ${name}?`,
    'Replace the "?" with text, or with a variable such as $NODE_NAME or $NODE_ADDRESS. To keep the text as it is, repeat it as the value.',
  ),
  "unanswered-field": about<Name>(
    "answer",
    ({ name }) => `This entry's "${name}" is not filled in.`,
    ({ name }) => `Replace the "?", or remove "${name}".`,
  ),
  "unanswered-skip": about<Name>(
    "answer",
    ({ name }) => `Is the section "${name}" part of this recovery?`,
    'If it is, remove it from "skip". Otherwise, replace the "?" with your reason.',
  ),
  "unanswered-on": about<Quote & Lines & Known>(
    "answer",
    ({ lines: [line], quote }) => `Where does "${quote}"${line === undefined ? "" : ` (line ${line})`} run?`,
    ({ known }) => `${chooseMachines(known)} If a reader would not run it, replace "on" with "skip: REASON".`,
  ),
  "unanswered-run": about<Quote>(
    "answer",
    ({ quote }) => `Which command should the drill run for "${quote}"?`,
    'Set "run" to that command, or replace "run" with "skip: REASON". To run a shell block as written, remove "run".',
  ),

  // Text that the plan does not account for.
  "no-steps": about(
    "answer",
    () => "The plan has no recovery steps to run.",
    'Under "steps", add an entry for a block, or one with "text" and "run" for a step in prose.',
  ),
  "unclosed-fence": about(
    "answer",
    () => "The block has no closing fence.",
    'Add the fence to the runbook, or give the block\'s entry "run" or "skip".',
  ),
  "root-prompt": about<{ commands: readonly string[]; entries: readonly string[] }>(
    "answer",
    ({ commands }) =>
      `Does "#" start a comment in this block, or is it root's prompt? With a prompt, this would run:\n${commands.join("\n")}`,
    ({ entries }) =>
      `Set "rootPrompt: false" for a comment, or "rootPrompt: true" for a prompt, in the entry at ${entries.join(" and at ")}.`,
  ),
  "unplanned-block": about<Quote & { words: string; entry: string | undefined }>(
    "answer",
    ({ quote }) => `The block "${quote}" is not in the plan.`,
    ({ entry, words }) =>
      `Add { block: ${JSON.stringify(words)}, on: MACHINE } ${entry === undefined ? 'at the start of "steps"' : `after the entry at ${entry}`}. To skip the block, write "skip: REASON" instead of "on".`,
  ),
  "new-section": about<Name>(
    "review",
    ({ name }) => `The section "${name}" is new.`,
    'Confirm it with --accept, or name it under "skip".',
  ),
  "new-output": about<{ output: string }>(
    "review",
    ({ output }) => `Drillbook treats these lines as sample output, and does not run them:\n${output}`,
    "Confirm this with --accept. To run a line, add { command: ITS TEXT } below the block's entry in the plan.",
  ),

  // Commands to which the plan does not give what they need.
  placeholder: about<Subject>("value", ({ subject }) => `What is ${subject}?`, GIVE_VALUE),
  "unknown-api-host": about<Subject>(
    "machine",
    ({ subject }) => `Which machine serves the Kubernetes API at ${subject}?`,
    MAP_TO_LOAD_BALANCER,
  ),
  "member-id": about<Subject>(
    "value",
    ({ subject }) => `The drill's members have their own ids. Which member's id is ${subject}?`,
    'Answer under "values", for example with $FAILED_MEMBER_ID.',
  ),
  "other-member": about<Name & Known>(
    "answer",
    ({ name }) =>
      `This command replaces ${name}, but the drill may break another member. Which member should it break?`,
    ({ known, name }) =>
      `To break ${name}, give the fault targets: { nodes: ["${name}"] } in drill.ts. ` +
      `If ${name} is only an example, add ${listOf(known.map((host) => `"${host}: failed"`))} under "machines".`,
  ),
  "login-to-one-machine": about<Quote & { machines: string; entry: string; opensShell: boolean }>(
    "answer",
    ({ machines, quote }) =>
      `The plan runs this on ${machines}, but "${excerpt(quote)}" goes to the same host every time.`,
    ({ entry, opensShell, quote }) => {
      const perHost = `Replace the entry at ${entry} with one entry for each host, each with one machine as "on". Change the host with "with: { OLD: NEW }".`;
      const skip = `Or add { command: ${JSON.stringify(quote)}, skip: REASON } below it, so that each machine runs the block itself.`;
      return opensShell ? `${perHost} ${skip}` : perHost;
    },
  ),
  "unset-variable": about<Subject>(
    "variable",
    ({ subject }) => `Nothing sets $${subject} in this shell.`,
    'Give it a value under "values", or list it under "variables".',
  ),
  "not-read-only": about<Subject>(
    "answer",
    ({ subject }) => `"${excerpt(subject)}" deletes something, but the plan says "readOnly".`,
    'Remove "readOnly" from its entry.',
  ),
  "cannot-retry": about<Subject>(
    "mistake",
    ({ subject }) =>
      `"${excerpt(subject)}" cannot be retried. "retry" requires "readOnly: true", and is not allowed for a script.`,
    'To repeat a script, remove "retry", and give the entry "run: until SCRIPT; do sleep 1; done".',
  ),
  alias: about<Subject>(
    "command",
    ({ subject }) => `"${excerpt(subject)}" has no effect, because aliases don't carry over to later steps.`,
    'Skip it in the plan, and map the alias to its command under "values".',
  ),
  syntax: about<Quote>("answer", ({ quote }) => `The command cannot be parsed: ${quote}.`),
  "flag-and-variable": about<Subject & Name>(
    "answer",
    ({ subject, name }) =>
      `The plan or the site sets $${subject}, and etcdctl refuses ${name} when that variable is also set.`,
    'Under "variables" in the plan and in site.yaml, list only the variables that are set in your production shells.',
  ),
  "no-certificates": about<Subject>(
    "variable",
    () => "etcdctl needs client certificates, but no flag or variable provides them.",
    'If your production shells already set these variables, list ETCDCTL_* under "variables" in the plan.',
  ),
};

type Wordings = typeof WORDINGS;

type DetailsOf<Rule extends keyof Wordings> = Parameters<Wordings[Rule]["message"]>[0];

/** A diagnostic about a Markdown runbook, with the way in which its plan answers it. */
export interface Question extends Diagnostic<keyof Wordings | CommandRule>, QuestionLocation {
  readonly topic: Topic;
}

/** A line of the runbook or of its plan. */
export interface QuestionLocation extends Pick<Diagnostic, "file" | "line"> {
  /** Set if it is in the plan. */
  readonly path?: PlanPath;
  /** The entry after which the answer belongs. */
  readonly after?: PlanPath | undefined;
}

/** @param lineOrPath a line of the runbook, or a path in its plan. */
export function locationIn(source: RunbookSource, lineOrPath: number | PlanPath): QuestionLocation {
  if (typeof lineOrPath === "number") return { file: source.file, line: lineOrPath };
  return { file: source.planFile, line: source.lineOf(lineOrPath), path: lineOrPath };
}

/** Makes a question of a rule, with the details that its message takes. */
export function ask<Rule extends keyof Wordings>(
  rule: Rule,
  location: QuestionLocation,
  ...[details]: unknown extends DetailsOf<Rule> ? [] : [DetailsOf<Rule>]
): Question {
  const { fix, message, topic } = WORDINGS[rule] as Wording<unknown>;
  const { name, quote, subject = name ?? quote } = (details ?? {}) as Partial<Name & Quote & Subject>;
  const fixText = typeof fix === "function" ? fix(details) : fix;
  return { ...location, rule, severity: "question", topic, subject, message: message(details), fix: fixText };
}
