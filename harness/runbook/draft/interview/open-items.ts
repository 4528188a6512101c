/** Groups a plan's questions by what they are about, so that the user is asked once for each block or value. */
import { unique } from "../../../core/index.ts";
import { unansweredMayFailsIn } from "../../plan/may-fail.ts";
import { UNANSWERED } from "../../plan/plan-file.ts";
import type { PlannedCommand } from "../../plan/planned-command.ts";
import type { Question } from "../../plan/question.ts";
import { staleEntryMenu } from "./change-menus.ts";
import { runningCommandsOf } from "./edits.ts";
import type { Edit, Menu, MenuContext } from "./menu.ts";
import { machineMenu, memberIdMenu, valueMenu } from "./name-menus.ts";
import {
  blocksIn,
  commandMenu,
  entryWithLocation,
  leadingCommandOf,
  locationMenu,
  sectionMenu,
  withLines,
} from "./step-menus.ts";

/** In the order of asking. "Not a step" for an earlier kind makes later questions unnecessary. */
const KINDS = [
  "section",
  "stale-entry",
  "backup",
  "prose",
  "location",
  "machine",
  "command",
  "value",
  "may-fail",
] as const;

interface Subject {
  readonly kind: (typeof KINDS)[number];
  /** A name, or a line of the runbook. Unlike an entry's path, these stay the same when the plan is edited. */
  readonly name: number | string;
  readonly menu: (problems: readonly string[]) => Menu;
}

export interface OpenItem {
  readonly key: string;
  readonly questions: readonly Question[];
  readonly menu: () => Menu;
}

/** Leaves out the questions that no edit of the plan answers, such as a block without a closing fence. */
export function openItemsOf(context: MenuContext): readonly OpenItem[] {
  const subjects = context.plan.questions.flatMap((question) => {
    const subject = subjectOf(question, context) ?? commandSubjectOf(question, context);
    return subject === undefined ? [] : { ...subject, question };
  });
  subjects.sort((a, b) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind));

  return [...Map.groupBy(subjects, ({ kind, name }) => `${kind} ${name}`)].flatMap(([key, group]) => {
    const [first] = group;
    const questions = group.map(({ question }) => question);
    return first === undefined ? [] : { key, questions, menu: () => first.menu(problemsIn(questions)) };
  });
}

function problemsIn(questions: readonly Question[]): readonly string[] {
  const problems = questions.filter(({ rule }) => rule !== "unanswered-run" && rule !== "unanswered-on");
  return unique(problems.map((problem) => problem.message));
}

function subjectOf(question: Question, context: MenuContext): Subject | undefined {
  const { message, rule, subject: name = "" } = question;

  switch (rule) {
    case "unanswered-skip":
      return { kind: "section", name, menu: () => sectionMenu(name, context) };
    case "unknown-block":
    case "unknown-paragraph":
    case "ambiguous-paragraph":
    case "ambiguous-command":
      return { kind: "stale-entry", name, menu: () => staleEntryMenu(question, context) };
    case "unanswered-backup-file":
    case "unanswered-backup-machines":
      return { kind: "backup", name: rule, menu: () => fieldMenu(question) };
    case "unanswered-machine":
      return { kind: "machine", name, menu: () => machineMenu(name, context) };
    case "unanswered-value":
      return { kind: "value", name, menu: () => valueMenu(name, context) };
    case "member-id":
      return { kind: "value", name, menu: () => memberIdMenu(name, message, context) };
    case "unanswered-may-fail":
      return { kind: "may-fail", name, menu: () => mayFailMenu(message, context) };
    default:
      return undefined;
  }
}

const LOCATION_RULES: ReadonlySet<Question["rule"]> = new Set(["unanswered-on"]);

function commandSubjectOf(question: Question, context: MenuContext): Subject | undefined {
  const { rule, topic } = question;

  // Skipping the command that replaces the wrong member would answer that question, but ruin the drill.
  const isAboutCommand = topic === "command" || (topic === "answer" && rule !== "other-member");
  const planned = isAboutCommand ? commandOf(question, context) : undefined;
  if (planned === undefined || planned.block === 0) return undefined;

  if (LOCATION_RULES.has(rule)) {
    const first = leadingCommandOf(planned, context);
    return { kind: "location", name: first.line, menu: (problems) => locationMenu(first, problems, context) };
  }

  // A command that replaces a whole block has the line of the block's fence, but it is still the same item.
  const [firstCommand] = blocksIn(context).find(({ line }) => line === planned.block)?.commands ?? [];
  const name = Math.max(planned.line, firstCommand?.line ?? 0);

  const kind = firstCommand === undefined ? "prose" : "command";
  return { kind, name, menu: (problems) => commandMenu(planned, problems, context) };
}

function commandOf({ after, line, path, rule }: Question, context: MenuContext): PlannedCommand | undefined {
  const running = runningCommandsOf(context);
  const entry = (path ?? after)?.slice(0, 2).join();
  if (entry === undefined) return undefined;
  if (rule === "unanswered-on") return running.find((planned) => entryWithLocation(planned, context).join() === entry);

  const ofEntry = running.filter((planned) => [planned.path.join(), planned.commandPath?.join()].includes(entry));
  const isInRunbook = path === undefined;
  if (isInRunbook) return ofEntry.findLast((planned) => planned.line <= line);

  return ofEntry.find(({ isOwnText }) => !isOwnText) ?? ofEntry[0];
}

function fieldMenu({ message, path = [] }: Question): Menu {
  const editFor =
    (reply: string): Edit =>
    (document) =>
      document.setIn(path, document.createNode(reply));

  return { question: message, options: [{ label: "type the answer", prompt: message, editFor }] };
}

function mayFailMenu(question: string, context: MenuContext): Menu {
  const commands = runningCommandsOf(context).filter(({ entry }) => entry.mayFail === UNANSWERED);
  const setAll =
    (mayFail: boolean): Edit =>
    (document) => {
      for (const path of unansweredMayFailsIn(context.source.plan)) {
        document.setIn(path, document.createNode(String(mayFail)));
      }
    };

  return {
    question: withLines(question, commands, context),
    options: [
      { label: "yes", edit: setAll(true) },
      { label: "no", edit: setAll(false) },
    ],
  };
}
