/** Finds cron jobs, timers and on-demand services that no longer run. All of them count, because any of them could be a backup. */
import { hostName, type ScheduledJob } from "../../../ledger/index.ts";
import { affects, changesOn, stepsOf } from "../file-history.ts";
import type { RecordedRun } from "../recorded-run.ts";
import type { TimedStep } from "../running-steps.ts";
import { hasTimerElapsed, isUnitFile } from "../units.ts";
import { onHost, type ComparedMachine, type Difference, type MachineState } from "./difference.ts";

export function* jobDifferences(machines: readonly ComparedMachine[], run: RecordedRun): Generator<Difference> {
  const members = machines.filter(({ role }) => role === "member");

  for (const before of machines[0]?.models ?? []) {
    const machine = machines.find(({ node }) => node === before.node);

    for (const job of before.jobs ?? []) {
      const hasMoved = machines.some((other) => findJob(other.now, job) && !findJob(other.before, job));
      if (hasMoved || hasTimerElapsed(run, before.node, job.source)) continue;

      if (machine?.role !== "member") yield* jobOfFormerMember(job, before, members, run);
      if (machine !== undefined) yield* compareJob(job, machine, run);
    }
  }
}

/** Such a service works for its own machine, so no other member has to take it over. */
function startsOnDemand(source: string): boolean {
  return source.endsWith(".socket") || source.endsWith(".path");
}

function findJob(state: MachineState | undefined, { digest }: ScheduledJob): ScheduledJob | undefined {
  return state?.jobs?.find((job) => job.digest === digest);
}

function countJobs(state: MachineState | undefined, source: string): number {
  return state?.jobs?.filter((job) => job.source === source).length ?? 0;
}

function* jobOfFormerMember(
  { source }: ScheduledJob,
  { node, user }: MachineState,
  members: readonly ComparedMachine[],
  run: RecordedRun,
): Generator<Difference> {
  const wasMember = user !== null;
  if (!wasMember || startsOnDemand(source) || members.some(({ now }) => countJobs(now, source) > 0)) return;

  const text = `${hostName(run.ledger, node)} is no longer a member, and no other member runs its scheduled job from ${source}`;
  yield { kind: "job-lost", name: source, node, text, isHarmful: true, steps: [] };
}

function* compareJob(
  job: ScheduledJob,
  { before, node, now }: ComparedMachine,
  run: RecordedRun,
): Generator<Difference> {
  const { source } = job;
  const sameJob = findJob(now, job);
  const lostProgram = sameJob && job.programs.find((program) => !sameJob.programs.includes(program));
  if (sameJob !== undefined && lostProgram === undefined) return;

  const path = lostProgram ?? (source.startsWith("/") ? source : undefined);
  const common = { name: source, node, path, steps: stepsThatChangedJob({ node, path, source }, run) };
  const jobName = startsOnDemand(source) ? `the service of ${source}` : `the scheduled job in ${source}`;
  const subject = onHost(run, node, jobName);

  if (lostProgram !== undefined) {
    yield { ...common, kind: "job-lost", text: `${subject} can no longer run ${lostProgram}`, isHarmful: true };
  } else if (countJobs(now, source) < countJobs(before, source)) {
    yield { ...common, kind: "job-lost", text: `${subject} no longer runs`, isHarmful: true };
  } else {
    yield { ...common, kind: "job-changed", text: `${subject} has changed, and was not tested`, isHarmful: false };
  }
}

function stepsThatChangedJob(
  { node, path, source }: { readonly node: string; readonly path: string | undefined; readonly source: string },
  run: RecordedRun,
): readonly TimedStep[] {
  const service = source.replace(/\.(?:timer|socket|path)$/, ".service");
  const changes = changesOn(run, node).filter(({ change }) => change !== "unchanged");

  return stepsOf(
    changes.filter((change) => (path === undefined ? isUnitFile(change, service) : affects(change, path))),
  );
}
