/** Finds the file that defines a member's setting, and the step to blame if the setting is wrong. */
import {
  historyOf,
  isSameValue,
  isSwitchedOn,
  isWrite,
  stepsOf,
  stepsThatSet,
  type FileChange,
  type MemberState,
} from "../../changes/index.ts";
import type { Blame, FailedRun } from "../diagnosis.ts";
import { stepsThatStarted, verbOfStart, type StartedMember } from "./members.ts";

/** The file that defines a setting or, if none does, the file that defines the most settings. */
export function fileOfSetting({ settingFiles }: MemberState, name: string): string {
  const [mainFile] = settingFiles.toSorted((first, second) => second.names.length - first.names.length);
  const file = settingFiles.find(({ names }) => names.includes(name)) ?? mainFile;
  return file?.path ?? "its settings";
}

/** What the steps did to the files of these settings. */
export function editsOf(run: FailedRun, { node, settingFiles }: MemberState, atMs?: number): readonly FileChange[] {
  return settingFiles.flatMap(({ path }) => historyOf(run, { node, path, atMs }));
}

/**
 * Blames a wrong setting on the edit that set it, on an edit that failed to change it, or else on the member's start.
 */
export function blameSetting(run: FailedRun, member: StartedMember, name: string): Blame {
  const { before, firstStart: start, node } = member;
  const value = start.settings[name] ?? "unset";
  const path = fileOfSetting(start, name);

  if (before !== undefined && !isSameValue(name, before.settings[name], start.settings[name])) {
    return { steps: stepsThatSet(run, start, name), action: `changed ${path}, and ${name} is now ${value}.` };
  }

  const history = historyOf(run, { node, path, atMs: start.startedAtMs });
  const misses = history.filter(({ change }) => change === "unchanged");
  if (misses.length > 0) {
    return { steps: stepsOf(misses), action: `changed nothing in ${path}, so ${name} is still ${value}.` };
  }

  const writes = history.filter(isWrite);
  if (writes.length > 0) return { steps: stepsOf(writes), action: `wrote ${path}, and left ${name} at ${value}.` };
  return {
    steps: stepsThatStarted(run, start),
    action: `${verbOfStart(run, start)} ${run.program} while ${name} was ${value}.`,
  };
}

export function isOn({ settings }: MemberState, name: string): boolean {
  return isSwitchedOn(name, settings[name]);
}
