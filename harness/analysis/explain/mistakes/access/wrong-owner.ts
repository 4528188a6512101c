import {
  changesOn,
  isBelow,
  lineOf,
  removalOf,
  stepsOf,
  type FileChange,
  type MemberState,
} from "../../../changes/index.ts";
import { entriesOf, LEFT_OUT, listHosts, type StepEntry } from "../../../../ledger/index.ts";
import type { Diagnosis, FailedRun } from "../../diagnosis.ts";
import { describeChange } from "../../facts/clues.ts";
import { dataChangesIn, failingMembers, membersOf, stepsThatStarted, type StartedMember } from "../../facts/members.ts";
import { idleStepsBefore } from "../../facts/steps.ts";
import { loggedProblemsOf, wordsOf } from "../../facts/member-problems.ts";
import type { Mistake } from "../mistake.ts";
import { restoreNotUsed } from "../restore/restore-not-used.ts";

/** etcd 3.4 gives no reason if it cannot list its data directory (etcdmain/etcd.go). */
const NO_ACCESS = /permission denied|^error listing data dir/i;

export const wrongOwner: Mistake = {
  id: "wrong-owner",
  source: "https://github.com/rancher/rke2/issues/6466",
  followsFrom: [restoreNotUsed],

  find(run) {
    // The verdict describes the first member, so take the one with the outermost folder.
    const depthOf = ({ start }: StartedMember): number => start.data?.denied?.path.length ?? 0;
    const members = failingMembers(run)
      .filter((member) => member.start.data?.denied && !failsOtherwise(run, member))
      .toSorted((first, second) => depthOf(first) - depthOf(second));

    const affected = [...members, ...unstartedAlike(run, members)];
    const where =
      affected.length > 1 && affected.length === run.nodes.length ? "each member" : listHosts(run.ledger, affected);
    const blames = members.flatMap(({ start }) => blame(run, start, where) ?? []);

    const summary = `${run.program} has no permission to use its data directory on ${listHosts(run.ledger, members)}.`;
    return blames[0] && { ...blames[0], summary, steps: stepsOf(blames) };
  },
};

/**
 * Finds the members that were never started but have the same access problem, as happens when the runbook stops at the
 * first start.
 */
function unstartedAlike(run: FailedRun, [first]: readonly StartedMember[]): readonly { readonly node: string }[] {
  const denied = first?.start.data?.denied;
  if (!denied || first.start.data?.found === "missing") return [];

  return membersOf(run).filter(({ node, start }) => {
    const file = changesOn(run, node).findLast(({ path }) => path === denied.path)?.after;
    return start === undefined && file?.owner === denied.owner && file.mode === denied.mode;
  });
}

/** A member may exit over something else before it gets to its data directory. */
function failsOtherwise(run: FailedRun, member: StartedMember): boolean {
  const [problem] = loggedProblemsOf(run, member);
  if (problem?.source !== "member") return false;

  // With --data, the log's text is hidden. Then only a step that has taken the access away is evidence.
  if (problem.message === LEFT_OUT) return blame(run, member.start, member.node)?.steps.length === 0;

  return !NO_ACCESS.test(wordsOf(problem));
}

function blame(run: FailedRun, start: MemberState, where: string): Omit<Diagnosis, "summary"> | undefined {
  const { data, node, startedAtMs: atMs, user } = start;
  if (!data?.denied) return undefined;

  const { denied, path } = data;
  const runsAs = `${run.program} runs as ${user}`;
  const fixWith = (command: string, when = "after {line}"): string => `${when}, run ${command} on ${where}.`;

  if (data.found === "missing") {
    const removal = removalOf(run, { node, path, atMs });
    return {
      steps: stepsOf([removal]),
      action: `${removal ? describeChange(removal) : `left no ${path}`}. ${runsAs}, and has no permission to create ${path}.`,
      fix: fixWith(`install -d -m 700 -o ${user} -g ${user} ${path}`),
    };
  }

  const changes = changesOn(run, node).filter((change) => change.atMs <= atMs && change.after !== undefined);
  const isAbove = !isBelow(denied.path, path);
  if (isAbove || denied.owner === user) {
    const last = changes.findLast((change) =>
      isAbove ? change.path === denied.path : setsModeOf(denied.path, change),
    );
    return {
      steps: stepsOf([last]),
      action: `left ${denied.path} with the mode ${denied.mode.toString(8)}, owned by ${denied.owner}. ${runsAs}.`,
      // A directory above may have been closed to protect other files.
      fix: isAbove ? undefined : fixWith(`chmod -R u+rwX ${path}`, "just before the start"),
    };
  }

  const { spec, system } = run.ledger.header;
  const mayBeOurUser = system === "etcd" && spec.hasOwnSite !== true;
  const asRoot = mayBeOurUser
    ? " If your etcd runs as root, add a site to the drill, so that it uses your own unit."
    : "";
  const fix = fixWith(`chown -R ${user}:${user} ${path}`) + asRoot;
  const written = dataChangesIn(run, node, path).findLast(
    (change) => change.atMs <= atMs && change.after?.type === "data" && isBelow(change.path, path),
  );
  const newOwner = changes.findLast(
    (change) => change.path === path && change.change === "access" && change.before?.owner !== change.after?.owner,
  );
  if (newOwner !== undefined && newOwner.atMs > (written?.atMs ?? 0)) {
    const action = `changed the owner of ${path}, and left ${denied.path} owned by ${denied.owner}. ${runsAs}.`;
    return { steps: newOwner.steps, action, fix };
  }

  // A chown before the data arrives would not help.
  const creation = written ?? changes.findLast((change) => change.path === denied.path && change.change !== "access");
  const idleStep = creation && idleStepAfter(run, creation, start);
  if (idleStep !== undefined) {
    const action = `left ${denied.path} owned by ${denied.owner}: the first command created it, and the second changed no file. ${runsAs}.`;
    return { steps: [...stepsOf([creation]), idleStep], action, fix };
  }

  return { steps: stepsOf([creation]), action: `created ${denied.path}, owned by ${denied.owner}. ${runsAs}.`, fix };
}

/** Whether a change set the mode of `target`. The change log records the store's files only as their directory. */
function setsModeOf(target: string, { after, before, path }: FileChange): boolean {
  if (path === target) return before?.mode !== after?.mode;
  return isBelow(target, path) && after?.hasLockedFiles === true && !before?.hasLockedFiles;
}

/**
 * Finds a step right after this change that changed nothing, such as a chown without -R on a directory that already has
 * that owner.
 */
function idleStepAfter(run: FailedRun, { atMs, node }: FileChange, start: MemberState): StepEntry | undefined {
  const next = entriesOf(run.ledger, "step").find((step) => step.node === node && (step.startMs ?? 0) > atMs);
  const startLines = new Set(stepsThatStarted(run, start).map(lineOf));

  return idleStepsBefore(run, start).find((step) => step === next && !startLines.has(lineOf(step)));
}
