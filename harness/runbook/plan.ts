/** Builds a plan from a runbook and its `.drill.yaml`: the commands, their machines and any open questions. */
import { distance } from "fastest-levenshtein";
import type { RunbookPart, StepCondition } from "../ledger/index.ts";
import type { Binding, RunbookSource } from "./binding.ts";
import { commandsOf, type Command } from "./commands/split.ts";
import { findMachineInProse, MENTIONS_MACHINE, suggestMachine, wholeWord, type MachineRef } from "./machines.ts";
import { parseRunbook } from "./parse.ts";
import { passagesOf, stripMarkup, sentencesOf, type Passage } from "./passages.ts";
import { stepsOf, WORKSTATION_ROLE } from "./runbook.ts";
import { APPLY, settingsScript, commandsBelow, CHOICE, CONDITION, findProseStep, excerpt, addSleep } from "./prose.ts";

/** One runbook command, with its line and the machine that runs it. */
export interface Row {
  readonly line: number;
  /** The first line of the code block or paragraph that contains the command. */
  readonly block: number;
  readonly part: RunbookPart;
  /** The machine that runs the command. Null if the machine is unknown or the command is skipped. */
  readonly on: string | null;
  /** The nested shells in which the command runs, outermost first, each given by its opening command, e.g. `ssh n2`. */
  readonly shells: readonly string[];
  /** The command before values are substituted. For a skipped command, the reason why it is skipped. */
  readonly command: string;
  readonly how: "as written" | "replaced" | "skipped";
  /** The key under `do` or `skip` in the `.drill.yaml` that replaces or skips this command. */
  readonly quote?: string;
  /** Set if the step has `if=CHOICE:VALUE`, and so runs only when the drill selects that value. */
  readonly onlyIf?: StepCondition;
}

/** A question that the user must resolve before the runbook can run. */
export interface Question {
  /** The runbook line that raises the question, or null if it concerns the `.drill.yaml`. */
  readonly line: number | null;
  readonly message: string;
  /** Where the answer belongs in the `.drill.yaml`, e.g. `["values", "<namespace>"]`. Omitted for errors in that file. */
  readonly answer?: readonly [keyof Binding, string?];
  /** The suggested answer, which is written into a generated `.drill.yaml`. */
  readonly suggestion?: string | readonly string[] | undefined;
}

/** Formats a question as `file:line: message`, followed by the `.drill.yaml` key for its answer. */
export function formatQuestion({ answer, line, message }: Question, { bindingFile, file }: RunbookSource): string {
  const location = line === null ? (bindingFile ?? file) : `${file}:${line}`;
  const alternative = answer?.[0] === "do" ? ', or give a reason under "skip:"' : "";
  return `  ${location}: ${message}${answer === undefined ? "" : ` Answer under "${answer[0]}:"${alternative}.`}`;
}

/** What a drill will do with a runbook: each command with its line and machine, and what the user must still answer. */
export interface Plan {
  readonly rows: readonly Row[];
  readonly questions: readonly Question[];
  /** The lines of blocks that hold sample output or settings. `unusedLines`: blocks in sections that are not run. */
  readonly sampleLines: readonly number[];
  readonly unusedLines: readonly number[];
}

/** Whether the runbook was written for Drillbook, with attributes on its fences. */
export function hasStepAttributes(text: string): boolean {
  return /(?:```|~~~).*\b(?:step|on)\s*=/.test(text);
}

/** Matches a command such as `sudo -i` or `ssh n2`, which opens a shell for the following commands. */
const SHELL_OPENING_COMMAND =
  /^(?:sudo(?: -u \S+)? (?:-[is]|(?:ba)?sh)|sudo -iu \S+|(?:sudo )?su(?: -l?)?(?: \w+)?|ssh(?: -[iplJoF] \S+| -\w+)* [^\s-]\S*|oc rsh(?: -[nc] \S+| -\S+)* [^\s-]\S*|(?:sudo )?(?:kubectl|oc|d8 k|docker|podman|crictl|nerdctl)\b.* (?:rsh|exec .*?-(?:it?|ti))\b.* (?:\S*\/)?(?:ba)?sh)(?:\s+#.*)?$/;

const OPTIONAL_SECTION = /^[\d. ]*(?:roll(?:ing)? ?back|undo|troubleshooting|if\b.*(?:fails?|wrong|not|n't))\b/i;
const RUN_EVERYTHING_ON_PHRASE =
  /\b(?:run (?:everything|all commands)|run(?=[^.]* unless (?:stated|noted|otherwise))|(?:everything|all commands)(?: \w+){0,2} runs?)(?: as root)? (?:from|on) ((?:the |your )?[\w-]+)/i;
const REMOTE = /^(?:\w+=\$\(|cat <<.*\| *)?(?:sudo )?(?:kubectl|oc|d8 k|helm|talosctl|ssh) /;
const VAR_ASSIGNMENT = /^(?:export )?\w+=(?:"[^"(]*"|'[^']*'|[^\s(]*)$/;

/** Builds the runbook's plan. Never throws: errors and missing values are returned in `questions`. */
export function buildPlan(source: RunbookSource): Plan {
  const { binding, file, text } = source;
  if (hasStepAttributes(text)) return planOfAnnotatedRunbook(source);
  const backupEntry = typeof binding.before === "object" && "run" in binding.before ? binding.before : null;
  const allPassages = passagesOf(text, file);
  const [backupHeadings = [], followHeadings = []] = [
    backupEntry === null ? (binding.before as string | string[]) : [],
    binding.follow,
  ].map((headingPaths) => [headingPaths ?? []].flat());
  const missingHeadings = [...backupHeadings, ...followHeadings].filter(
    (path) => !allPassages.some((passage) => isUnder(path, passage)),
  );
  if (missingHeadings.length > 0) {
    const headings = text.replaceAll(/^(?!#|\s*<Tab|\s*===).+/gm, "");
    const questions = missingHeadings.map((path) =>
      bindingError(`There is no heading "${path}".${suggestLines(path, headings)}`),
    );
    return { rows: [], questions, sampleLines: [], unusedLines: [] };
  }
  const passagesUnder = (headingPaths: readonly string[]): Passage[] =>
    headingPaths.flatMap((path) => allPassages.filter((passage) => isUnder(path, passage)));
  const backupPassages = new Set(passagesUnder(backupHeadings));
  const activePassages = [
    ...new Set([...backupPassages, ...(followHeadings.length === 0 ? allPassages : passagesUnder(followHeadings))]),
  ];
  const questions: Question[] = [];
  const overrides = overridesOf(source, activePassages, questions);
  const rows: Row[] = [];
  if (backupEntry !== null) {
    const { on, run } = backupEntry;
    rows.push({
      line: 1,
      block: 0,
      part: "preparation",
      on,
      shells: [],
      command: run,
      how: "replaced",
      quote: "before",
    });
  }
  const isAllRemote = activePassages.every(({ commands }) => commands.every((command) => REMOTE.test(command.text)));
  for (const section of Map.groupBy(activePassages, ({ headings }) => headings).values()) {
    const part = section.some((passage) => backupPassages.has(passage)) ? "preparation" : "recovery";
    planSection(section, { binding, overridesByTarget: overrides, isAllRemote, part, questions, rows });
    questions.push(...proseQuestions(section, overrides, file));
  }
  const tabbedBlocksByParentHeading = Map.groupBy(
    activePassages.filter(({ kind, tab }) => kind === "code" && tab !== null),
    ({ headings }) => headings.at(-2),
  );
  for (const [heading, blocks] of tabbedBlocksByParentHeading) {
    const names = [...new Set(blocks.map(({ tab }) => `"${heading} > ${tab}"`))];
    if (names.length > 1 && !blocks.every(({ tab }) => followHeadings.some((path) => path.endsWith(tab ?? ""))))
      questions.push({
        line: blocks[0]?.line ?? null,
        message: `Choose a tab: ${names.join(" or ")}.`,
        answer: ["follow"],
      });
  }
  if (followHeadings.length === 0) questions.push(...optionalSectionQuestions(activePassages));
  for (const words of Object.keys(binding.machines ?? {}).filter(
    (phrase) => !new RegExp(wholeWord(stripMarkup(phrase)), "i").test(stripMarkup(text)),
  ))
    questions.push(bindingError(`machines: "${words}" is not in the runbook.${suggestLines(words, text)}`));
  const unusedBlocks = allPassages.filter(
    ({ kind, line }) => kind === "code" && !rows.some(({ block }) => block === line),
  );
  return {
    rows,
    questions: questions.map((question) => generalizeMachineQuestion(question, text)),
    sampleLines: unusedBlocks.filter((passage) => activePassages.includes(passage)).map(({ line }) => line),
    unusedLines: unusedBlocks.filter((passage) => !activePassages.includes(passage)).map(({ line }) => line),
  };
}

/** Asks which sections to run if the runbook has rollback or troubleshooting sections. Suggests leaving those out. */
function optionalSectionQuestions(passages: readonly Passage[]): readonly Question[] {
  const optionalPassages = passages.filter(
    ({ commands, headings }) => commands.length > 0 && OPTIONAL_SECTION.test(headings.at(-1) ?? ""),
  );
  const excludedHeadings = new Set(["", ...optionalPassages.flatMap(({ headings }) => headings)]);
  const otherPassages = passages.filter(({ headings }) => !headings.some((heading) => OPTIONAL_SECTION.test(heading)));
  const headingsOf = (subset: readonly Passage[]): Set<string> =>
    new Set(subset.map(({ headings }) => headings.at(-1) ?? ""));
  const headingsWithCommands = headingsOf(otherPassages.filter(({ commands }) => commands.length > 0));
  return optionalPassages.slice(0, 1).map(({ headings, line }) => ({
    line,
    message: `"${headings.at(-1)}" would run too. List the headings of the recovery.`,
    answer: ["follow"],
    suggestion:
      headingsWithCommands.size > 0 && headingsWithCommands.isDisjointFrom(excludedHeadings)
        ? [...headingsOf(otherPassages).difference(excludedHeadings)]
        : undefined,
  }));
}

function planOfAnnotatedRunbook({ binding, file, text }: RunbookSource): Plan {
  const runbook = parseRunbook(text, file);
  const rows = stepsOf(runbook).flatMap(({ line: block, onlyIf, part, role, text: commands }) =>
    commandsOf(commands, block + 1).map(({ line, text: command }): Row => ({
      line,
      block,
      part,
      on: role,
      ...(onlyIf && { onlyIf }),
      shells: [],
      command,
      how: "as written",
    })),
  );
  const unusedBindingKeys = Object.keys(binding).filter((bindingKey) => bindingKey !== "promises");
  const questions = [
    ...runbook.problems,
    ...unusedBindingKeys.map((bindingKey) =>
      bindingError(`${bindingKey}: has no effect on a runbook with step= attributes. Remove it.`),
    ),
  ];
  return {
    rows,
    questions,
    sampleLines: runbook.blocks.flatMap(({ kind, line }) => (kind === "prose" ? [line] : [])),
    unusedLines: [],
  };
}

function isUnder(path: string, { headings }: Passage): boolean {
  const normalize = (heading: string): string =>
    stripMarkup(heading)
      .replace(/^[\d.]+ /, "")
      .toLowerCase();
  return path.split(" > ").every((part) => headings.some((heading) => normalize(heading) === normalize(part)));
}

/** This answer under `do:` in the `.drill.yaml` writes the settings in the next code block to their file. */
const APPLY_SETTINGS_ANSWER = "apply these settings";

type BindingDoEntry = Partial<{ on: string | null; run: string; repeat: string; with: Record<string, string> }>;
type Override = Pick<Row, "command" | "how" | "on"> & {
  readonly quote: string;
  readonly repeats?: { readonly passages: readonly Passage[]; readonly renames: Readonly<Record<string, string>> };
};
type Overrides = ReadonlyMap<Passage | Command, readonly Override[]>;

/** Finds the runbook text quoted under `do` and `skip` in the `.drill.yaml`. `Heading > quote` searches one section. */
function overridesOf(
  { binding, text }: RunbookSource,
  activePassages: readonly Passage[],
  questions: Question[],
): Overrides {
  const overrides = new Map<Passage | Command, readonly Override[]>();
  for (const bindingKey of ["do", "skip"] as const) {
    for (const [quote, answer] of Object.entries(binding[bindingKey] ?? {})) {
      const [heading = "", ...rest] = quote.split(" > ");
      const sectionPassages = rest.length === 0 ? [] : activePassages.filter((passage) => isUnder(heading, passage));
      const normalizedQuote = stripMarkup(sectionPassages.length > 0 ? rest.join(" > ") : quote).toLowerCase();
      const hits = (sectionPassages.length > 0 ? sectionPassages : activePassages)
        .flatMap((passage): readonly (Passage | Command)[] => (passage.kind === "text" ? [passage] : passage.commands))
        .filter((candidate) => stripMarkup(candidate.text).toLowerCase().includes(normalizedQuote));
      const exactHits = hits.filter((candidate) => stripMarkup(candidate.text).toLowerCase() === normalizedQuote);
      const [hit, secondHit] = exactHits.length > 0 ? exactHits : hits;
      const {
        on = null,
        run = "",
        repeat = "",
        with: substitutions = {},
      }: BindingDoEntry = typeof answer === "string" ? { run: answer } : answer;
      const passagesToRepeat = activePassages.filter(
        (passage) =>
          repeat !== "" &&
          passage.line < (hit?.line ?? 0) &&
          (isUnder(repeat, passage) ||
            [passage.text, ...passage.items].some((item) => stripMarkup(item).includes(repeat))),
      );
      if (hit !== undefined && repeat !== "" && !passagesToRepeat.some(({ kind }) => kind === "code"))
        questions.push(
          bindingError(
            `repeat: no heading or list item "${repeat}" with a block stands above it.${suggestLines(repeat, text)}`,
          ),
        );
      const nextPassage = activePassages.find(({ line }) => line > (hit?.line ?? 0));
      const command = run === APPLY_SETTINGS_ANSWER ? settingsScript(hit?.text ?? "", nextPassage?.text ?? "") : run;
      const skipsUnfollowedText =
        hit === undefined && bindingKey === "skip" && stripMarkup(text).toLowerCase().includes(normalizedQuote);
      if (skipsUnfollowedText) continue;
      if (hit === undefined)
        questions.push(
          bindingError(
            `${bindingKey}: "${quote}" is not in the followed part of the runbook.${suggestLines(quote, text)}`,
          ),
        );
      else if (secondHit !== undefined)
        questions.push(
          bindingError(
            `${bindingKey}: "${quote}" fits lines ${hits.map(({ line }) => line).join(", ")}. Quote more, or write "Heading > quote".`,
          ),
        );
      else if (command === undefined)
        questions.push(bindingError(`do: "${quote}" needs a file in /etc and a block of settings below it.`));
      else
        overrides.set(hit, [
          ...(overrides.get(hit) ?? []),
          {
            quote,
            on,
            command,
            how: bindingKey === "do" ? "replaced" : "skipped",
            ...(repeat !== "" && { repeats: { passages: passagesToRepeat, renames: substitutions } }),
          },
        ]);
    }
  }
  return overrides;
}

interface PlanContext {
  readonly binding: Binding;
  readonly overridesByTarget: Overrides;
  readonly part: RunbookPart;
  /** Whether every command uses a remote client such as kubectl or ssh, and so can run on the workstation. */
  readonly isAllRemote: boolean;
  readonly rows: Row[];
  readonly questions: Question[];
}

/** Plans one section's commands. Each runs on the same machine as the previous one, until the prose names another. */
function planSection(
  section: readonly Passage[],
  { binding, overridesByTarget, isAllRemote, part, questions, rows }: PlanContext,
): void {
  const { machines = {} } = binding;
  const previousRow = rows.at(-1);
  const wasLoggedIn = previousRow?.part === part && shellsAfter(previousRow).some((shell) => shell.startsWith("ssh "));
  let shell: Pick<Row, "shells" | "on"> = { on: null, shells: [] };
  let lastMachine: MachineRef | null = null;
  let overriddenBlock: { readonly block: Passage; readonly by: Override } | undefined;
  let precedingParagraphs: string[] = [];

  for (const [index, passage] of section.entries()) {
    const { commands, headings, items, kind, line, text } = passage;
    if (kind === "text" && !text.startsWith("|")) precedingParagraphs.unshift(text);
    const overrides = overridesByTarget.get(passage) ?? [];
    if (overrides[0]?.repeats !== undefined) {
      rows.push(...copyRowsForRepeat(rows, overrides[0].repeats, machines));
      [lastMachine, shell, precedingParagraphs] = [null, { on: null, shells: [] }, []];
      continue;
    }
    const nextPassage = section[index + 1];
    const overridesNextBlock =
      overrides.length > 0 &&
      nextPassage?.kind === "code" &&
      findProseStep(text, commandsBelow(section, index), false)?.precedesBlock !== true;
    if (passage === overriddenBlock?.block) {
      const { command, how, quote } = overriddenBlock.by;
      const skippedRow = { block: line, part, on: null, shells: [], how: "skipped", quote } as const;
      // The `.drill.yaml` replaces or skips this block. Its first command was planned with the preceding prose.
      for (const candidate of commands.slice(1))
        rows.push({ ...skippedRow, line: candidate.line, command: how === "skipped" ? command : "replaced above" });
      continue;
    }
    if (overridesNextBlock && overrides[0] !== undefined) overriddenBlock = { block: nextPassage, by: overrides[0] };
    const passageCommands = overrides.length > 0 ? [{ line, text: "", host: null, comment: "" }] : commands;
    if (passageCommands.length === 0) continue;
    const block = overridesNextBlock ? nextPassage.line : line;
    const isRemote = [...commands.map((command) => command.text), ...overrides.map(({ command }) => command)].every(
      (commandText) =>
        REMOTE.test(commandText) || VAR_ASSIGNMENT.test(commandText) || (isAllRemote && commandText.startsWith("./")),
    );
    const leadInSentence =
      sentencesOf(precedingParagraphs[0] ?? headings.at(-1) ?? "")
        .at(-1)
        ?.replace(/[:.]$/, "") ?? "";
    const headingMachine = findMachineInProse(headings.toReversed(), machines);
    let ref: MachineRef | null = findMachineInProse([...precedingParagraphs, ...items.toReversed()], machines);
    if (ref?.on === null && isRemote) ref = null;
    const maySwitchMachine = !isRemote && precedingParagraphs.length > 0 && MENTIONS_MACHINE.test(leadInSentence);
    if (ref === null && maySwitchMachine && (lastMachine !== null || shell.shells.length > 0))
      ref = { words: leadInSentence, on: null };
    if (ref === null && shell.shells.length === 0) {
      const fallbackMachine = headingMachine?.on ?? binding.on;
      const isMachineAmbiguous: boolean =
        lastMachine === null
          ? wasLoggedIn && !isRemote && !REMOTE.test(passageCommands[0]?.text ?? "") && headingMachine === null
          : lastMachine.on !== null &&
            fallbackMachine !== undefined &&
            fallbackMachine !== lastMachine.on &&
            !/\bthere(?:,|$)/.test(leadInSentence);
      ref = isMachineAmbiguous ? { words: leadInSentence, on: null } : (lastMachine ?? headingMachine);
    }
    if (kind === "code" || overridesNextBlock) precedingParagraphs = [];

    for (const command of passageCommands) {
      const machineFromShellPrompt =
        command.host === null || shell.shells.some((opener) => / (?:rsh|exec) /.test(opener))
          ? null
          : { words: command.host, on: machines[command.host] ?? null };
      ref =
        machineFromShellPrompt ??
        findMachineInProse([command.comment, /\s# (.*)$/.exec(command.text)?.[1] ?? ""], machines, false) ??
        ref;
      const staysInShell =
        shell.shells.length > 0 && (ref === null || ref.on === (machineOfShell(shell, machines) ?? shell.on));
      const defaultMachine =
        isRemote || (SHELL_OPENING_COMMAND.test(command.text) && REMOTE.test(command.text)) ? WORKSTATION_ROLE : null;
      const target = staysInShell ? shell : { on: ref === null ? (binding.on ?? defaultMachine) : ref.on, shells: [] };
      const noOverride = { command: command.text, how: "as written", on: null } as const;
      for (const override of overridesByTarget.get(kind === "text" ? passage : command) ?? [noOverride]) {
        const bypassesCurrentShell = override.how === "skipped" || override.on !== null;
        // If the `.drill.yaml` only repeats the paragraph's inline command, the step still counts as run "as written".
        const effectiveHow =
          override.how === "replaced" &&
          text.split("`").some((code, partIndex) => partIndex % 2 === 1 && addSleep(text, code) === override.command)
            ? "as written"
            : override.how;
        const row: Row = {
          ...override,
          how: effectiveHow,
          line: command.line,
          block,
          part,
          ...(bypassesCurrentShell ? { shells: [] } : target),
        };
        rows.push(row);
        if (bypassesCurrentShell) continue;
        if (row.on === null) questions.push(machineQuestion(row.line, ref?.words ?? leadInSentence, ref !== null));
        shell = { on: row.on, shells: shellsAfter(row) };
        lastMachine = ref;
        // After an ssh command, forget the machine from the prose: it was the login target, not the next command's
        // machine.
        if (shell.shells.length !== row.shells.length) lastMachine = ref = row.command.startsWith("ssh ") ? null : ref;
      }
    }
  }
}

/** For an instruction such as "Repeat step 4 for etcd-3", copies that step's rows with other names and machines. */
function copyRowsForRepeat(
  rows: readonly Row[],
  { passages, renames }: NonNullable<Override["repeats"]>,
  machines: Readonly<Record<string, string>>,
): readonly Row[] {
  const words = Object.keys(renames).sort((a, b) => b.length - a.length);
  const substituteNames = (text: string): string =>
    text.replaceAll(new RegExp(words.map(wholeWord).join("|"), "g"), (oldName) => renames[oldName] ?? oldName);
  const newMachineByOld = new Map(
    Object.entries(renames).map(([oldName, newName]) => [machines[oldName] ?? oldName, machines[newName] ?? newName]),
  );
  return rows
    .filter(({ block }) => passages.some(({ line }) => line === block))
    .map((row) => ({
      ...row,
      command: substituteNames(row.command),
      shells: row.shells.map(substituteNames),
      on: row.on && (newMachineByOld.get(row.on) ?? row.on),
    }));
}

/** Returns the nested shells (e.g. from `ssh n2`) that are open after this command. */
export function shellsAfter({ command, shells }: Pick<Row, "command" | "shells">): readonly string[] {
  if (/^(?:exit|logout)$/.test(command)) return shells.slice(0, -1);
  return SHELL_OPENING_COMMAND.test(command.replaceAll(/<[^<>]+>/g, "x")) ? [...shells, command] : shells;
}

function machineOfShell(
  { shells }: Pick<Row, "shells">,
  machines: Readonly<Record<string, string>>,
): string | undefined {
  const host = shells
    .findLast((shell) => shell.startsWith("ssh "))
    ?.split(/[ @]/)
    .at(-1);
  return host === undefined ? undefined : (machines[host] ?? host);
}

function machineQuestion(line: number, words: string, wordsNameMachine: boolean): Question {
  if (wordsNameMachine)
    return {
      line,
      message: `Which machine is meant by "${words}"?`,
      answer: ["machines", words],
      suggestion: suggestMachine(words),
    };
  // Suggest no answer here, because a single default machine could send the replacements' commands to the survivor.
  if (words === "") return { line, message: "The runbook names no machine.", answer: ["on"] };
  return { line, message: `"${words}" names no machine. Where does it run?`, answer: ["machines", words] };
}

/** If the runbook says e.g. "Run everything from the bastion", asks once about that machine, not per command. */
function generalizeMachineQuestion(question: Question, text: string): Question {
  const [sentence, machine = ""] = RUN_EVERYTHING_ON_PHRASE.exec(stripMarkup(text)) ?? [];
  if (sentence === undefined || !question.message.includes("names no machine")) return question;
  return {
    line: question.line,
    message: `"${sentence}": which machine is that?`,
    answer: ["on"],
    suggestion: suggestMachine(machine),
  };
}

/** Returns a section's questions about steps given only in prose, alternatives, conditions and unclosed blocks. */
function proseQuestions(section: readonly Passage[], overrides: Overrides, file: string): readonly Question[] {
  const hasSkippedAlternative = section.some((passage) =>
    [passage, ...passage.commands].some((item) => overrides.get(item)?.[0]?.how === "skipped"),
  );
  const askAbout = (
    line: number,
    words: string,
    description: string,
    bindingKey: "do" | "skip",
    suggestion?: string,
  ): readonly Question[] => [
    { line, message: `"${excerpt(words)}" ${description}`, answer: [bindingKey, excerpt(words)], suggestion },
  ];
  const askChoice = (line: number, words: string): readonly Question[] =>
    hasSkippedAlternative ? [] : askAbout(line, words, "leaves a choice. Skip the way that you do not take.", "skip");
  return section.flatMap((passage, index): readonly Question[] => {
    const { commands, kind, line, text, unclosedAt } = passage;
    if (unclosedAt !== undefined) return [{ line, message: "The block has no closing fence." }];
    if (kind === "code")
      return commands.flatMap((command) => (CHOICE.test(command.comment) ? askChoice(command.line, command.text) : []));
    if (overrides.has(passage)) return [];
    const block = commandsBelow(section, index);
    const [alternative, condition] = [CHOICE, CONDITION].map((words) =>
      sentencesOf(text).find((sentence) => block !== "" && words.test(sentence)),
    );
    if (alternative !== undefined) return askChoice(line, alternative);
    if (condition !== undefined)
      return askAbout(line, condition, "is not for every recovery. Skip it, or say what a person runs here.", "skip");
    const step = findProseStep(text, block, file.endsWith(".txt"));
    const nextPassage = section[index + 1];
    const lastSentence = sentencesOf(text).at(-1) ?? "";
    if (
      nextPassage?.kind === "code" &&
      block === "" &&
      /^[\w-]+(?:=|:\s)/m.test(nextPassage.text) &&
      (step !== null || APPLY.test(lastSentence))
    )
      return askAbout(
        line,
        step?.quote ?? lastSentence,
        "gives settings, but no command. Say how a person applies them.",
        "do",
        settingsScript(text, nextPassage.text) && APPLY_SETTINGS_ANSWER,
      );
    if (step === null) return [];
    if (/\b(?:repeat|same (?:for|on)|likewise)\b/i.test(step.quote))
      return askAbout(
        line,
        step.quote,
        "has no command. To run a section again, write { repeat: HEADING, with: { OLD: NEW } }.",
        "do",
      );
    const description =
      step.commands.length === 0
        ? "has no command"
        : `has its command in the sentence: ${step.commands.map(excerpt).join("; ")}`;
    return askAbout(
      line,
      step.quote,
      `${description}. Say what a person runs ${step.precedesBlock ? "before the block" : "here"}.`,
      "do",
      step.commands.length === 1 ? addSleep(text, step.commands[0] ?? "") : undefined,
    );
  });
}

function bindingError(message: string): Question {
  return { line: null, message };
}

/** Returns a hint for an error message: the two runbook lines most similar to a quote that matches nothing. */
function suggestLines(quote: string, text: string): string {
  const normalizedQuote = stripMarkup(quote).toLowerCase();
  const scoredLines = text.split("\n").flatMap((rawLine, index) => {
    const line = stripMarkup(rawLine);
    const scores = [...line.matchAll(/\S+/g)].map(({ index: offset }) =>
      distance(normalizedQuote, line.slice(offset, offset + normalizedQuote.length).toLowerCase()),
    );
    return line === "" ? [] : [{ edits: Math.min(...scores), hint: `\n    line ${index + 1}: ${line.slice(0, 100)}` }];
  });
  return ` The nearest:${scoredLines
    .sort((a, b) => a.edits - b.edits)
    .slice(0, 2)
    .map(({ hint }) => hint)
    .join("")}`;
}
