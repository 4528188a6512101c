import { runTimeOf } from "../../../core/index.ts";
import { hostCommandOf, startTimeOf, type ShellProcess, type Substrate } from "../../../sandbox/machine/index.ts";
import type { WatchContext } from "../context.ts";
import type { Observer } from "../observer.ts";

interface Machines extends Pick<WatchContext, "run"> {
  readonly cluster: Pick<WatchContext["cluster"], "leftRunning">;
  readonly substrate: Pick<Substrate, "leftRunning">;
}

/**
 * The processes that were started from a shell and still run, on all machines. The observers' commands run in shells
 * too, so it leaves out those that Drillbook has started since the runbook's end.
 */
export function listShellProcesses(
  { cluster, run, substrate }: Machines,
  runbookEndMs: number,
): readonly ShellProcess[] {
  const isOwn = (pid: number): boolean => {
    const command = hostCommandOf(pid);
    return command !== undefined && runTimeOf(run.clock, startTimeOf(command)) >= runbookEndMs;
  };
  // Ask this last, because a process that has ended meanwhile belongs to no command.
  const isRunning = (pid: number): boolean => !Number.isNaN(startTimeOf(pid));

  const processes = [...substrate.leftRunning(), ...(cluster.leftRunning?.() ?? [])];
  return processes.filter(({ pid }) => !isOwn(pid) && isRunning(pid));
}

/** Records the processes that the steps have left running on the servers. */
export function watchLeftRunning(ctx: Machines & WatchContext): Observer {
  const { cluster, ledger, run } = ctx;

  let runbookEndMs = Infinity;
  const subscription = ledger.subscribe((entry) => {
    if (entry.kind === "phase" && entry.phase === "convergence") runbookEndMs = entry.atMs;
  });

  const list = (): readonly ShellProcess[] =>
    listShellProcesses(ctx, runbookEndMs).filter(({ node }) => node !== cluster.workstation.name);
  // The runbook is not to blame for what the platform's setup left running.
  const leftBySetup = new Set(list().map(({ pid }) => pid));

  return {
    afterRecovery: () => {
      const leftBySteps = list().filter(({ pid }) => !leftBySetup.has(pid));
      const processes = leftBySteps.map(({ command, node, pid }) => `${node}: ${pid} ${command}`);
      const startedAtMs = leftBySteps.map(({ pid }) => {
        const unixMs = startTimeOf(pid);
        return Number.isNaN(unixMs) ? null : runTimeOf(run.clock, unixMs);
      });
      ledger.record({ kind: "left-running", atMs: run.clock.nowMs(), processes, startedAtMs });
    },
    [Symbol.asyncDispose]: async () => subscription[Symbol.dispose](),
  };
}
