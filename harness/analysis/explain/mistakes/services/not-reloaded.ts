import { isDeepStrictEqual } from "node:util";
import {
  changesOn,
  isAutomaticStart,
  isWrite,
  removalOf,
  stepsOf,
  type FileChange,
  type MemberState,
} from "../../../changes/index.ts";
import { entriesOf, listHosts } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { startedMembers, stepsThatStarted, type StartedMember } from "../../facts/members.ts";
import { editsOf } from "../../facts/settings.ts";
import { stepsThatConfirmed } from "../../facts/steps.ts";
import type { Mistake } from "../mistake.ts";
import { SYSTEMCTL } from "../sources.ts";

export const notReloaded: Mistake = {
  id: "not-reloaded",
  source: SYSTEMCTL,

  find(run) {
    if (!run.hasFailed("converged", "acknowledged-writes-kept")) return undefined;

    const members = startedMembers(run).filter((member) => unloadedEditOf(run, member) !== undefined);
    const edits = members.map((member) => unloadedEditOf(run, member));
    if (edits[0] === undefined) return undefined;

    return {
      summary: `systemd started ${run.program} on ${listHosts(run.ledger, members)} with its old settings.`,
      steps: stepsOf(edits),
      action: `wrote ${edits[0].path}, which had no effect. systemd reads it only at a reload.`,
      fix: "after {line}, run systemctl daemon-reload.",
    };
  },
};

function unloadedEditOf(run: FailedRun, member: StartedMember): FileChange | undefined {
  const { before, node, start } = member;
  if (before === undefined) return undefined;

  const edit = changesOn(run, node).findLast((change) => {
    const isOfUnit = change.after?.type === "file" && change.path.includes(`/${start.process}.service`);
    return isOfUnit && isWrite(change) && change.atMs <= start.startedAtMs;
  });
  if (edit === undefined || removalOf(run, { ...edit, atMs: start.startedAtMs })) return undefined;

  const warnings = stepsThatConfirmed(run, "unit-stale");
  if (stepsThatStarted(run, start).some((step) => warnings.includes(step))) return edit;
  if (hasReloaded(run, edit, start) !== false) return undefined;

  // `systemctl start` also prints the warning while an automatic restart is pending. The start then counts as
  // systemd's.
  const hasWarned = warnings.some((step) => step.node === node && step.atMs >= edit.atMs);
  if (hasWarned && isAutomaticStart(run.ledger, start)) return edit;

  // systemctl does not always warn of a new drop-in.
  const isOnlyEdit = editsOf(run, start, start.startedAtMs).every(({ path }) => path === edit.path);
  return isOnlyEdit && failsUnchanged(member, before) ? edit : undefined;
}

/** Undefined if the ledger does not tell. */
function hasReloaded({ ledger }: FailedRun, edit: FileChange, start: MemberState): boolean | undefined {
  const loads = entriesOf(ledger, "units-loaded").find(({ node }) => node === start.node);
  return loads?.loadedAtMs.some((atMs) => edit.atMs <= atMs && atMs <= start.startedAtMs);
}

/** Whether it was started with the same settings on the same data, and takes no writes. */
function failsUnchanged(
  { dataWrite, isRunning, isServing, firstStart, start }: StartedMember,
  before: MemberState,
): boolean {
  // Compare the raw values, because even a different spelling of a value shows that systemd has read the edit.
  const givenTo = ({ ignoredSettings, settings, user }: MemberState) => ({ ignoredSettings, settings, user });
  const hasOldData = dataWrite === undefined && firstStart.data?.found === "data";

  return isRunning && !isServing && hasOldData && isDeepStrictEqual(givenTo(before), givenTo(start));
}
