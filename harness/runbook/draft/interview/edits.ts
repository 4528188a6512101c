/** The edits of a plan that several answers share. */
import type { Document } from "yaml";
import { ownEntryOf } from "../../plan/may-fail.ts";
import { UNANSWERED, type Entry, type PlanPath } from "../../plan/plan-file.ts";
import type { PlannedCommand } from "../../plan/planned-command.ts";
import { insert, removeCommandEntries, removeKey } from "../document.ts";
import { NOT_A_STEP, type Edit, type PlanState } from "./menu.ts";

/** A field that is undefined is removed. */
type Fields = { readonly [Field in keyof Entry]?: string | undefined };

const SKIPPED: Fields = { skip: NOT_A_STEP, run: undefined, mayFail: undefined };

/** Leaves out the copies that `repeat` has made, because they have no entries of their own. */
export function runningCommandsOf({ plan }: PlanState): readonly PlannedCommand[] {
  return plan.plannedCommands.filter(({ how }) => how !== "skipped");
}

export function setFields(document: Document, entry: PlanPath, fields: Fields): void {
  for (const [field, value] of Object.entries(fields)) {
    if (value === undefined) document.deleteIn([...entry, field]);
    else document.setIn([...entry, field], document.createNode(value));
  }
}

/** Sets fields for these commands of one block, and not for its other commands. */
export function editCommands(commands: readonly PlannedCommand[], fields: Fields, { source }: PlanState): Edit {
  const ownEntries = commands.map((planned) => ownEntryOf(planned, source));
  const listed = ownEntries.filter(({ isNew }) => !isNew);
  const added = ownEntries.filter(({ isNew }) => isNew);

  return (document) => {
    for (const { path } of listed) setFields(document, path, fields);

    for (const { entry, path } of added.toReversed()) {
      const [list = "steps", index] = path;
      insert(document, path, [entry]);
      setFields(document, [list, Number(index) + 1], fields);
    }
  };
}

/** Skips a whole block if none of its commands would be left. */
export function skipCommands(commands: readonly PlannedCommand[], state: PlanState): Edit {
  const blocks = [...Map.groupBy(runningCommandsOf(state), ({ path }) => path).entries()];

  return (document) => {
    // From the end, so that the paths of the other entries stay valid.
    for (const [path, running] of blocks.toReversed()) {
      const skipped = running.filter((planned) => commands.includes(planned));

      if (skipped.length < running.length) {
        editCommands(skipped, SKIPPED, state)(document);
      } else {
        removeCommandEntries(document, path);
        setFields(document, path, { ...SKIPPED, on: undefined });
      }
    }
  };
}

/** Removes the open machines and values that only skipped commands had needed. */
export function removeUnusedQuestions(document: Document, state: PlanState): void {
  const { plan } = state.source;
  const ofCommands = runningCommandsOf(state).flatMap(({ command, entry }) => [command, entry.on ?? ""]);
  const uses = [...ofCommands, ...Object.values(plan.machines ?? {})];

  for (const list of ["machines", "values"] as const) {
    const names = Object.keys(plan[list] ?? {});
    const open = names.filter((name) => plan[list]?.[name] === UNANSWERED);
    const unused = open.filter((name) => !uses.some((text) => text.includes(name)));

    for (const name of unused) removeKey(document, list, name);
  }
}
