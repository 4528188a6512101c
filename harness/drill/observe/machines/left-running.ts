import { runTimeOf } from "../../../core/index.ts";
import { startTimeOf, type ShellProcess, type Substrate } from "../../../sandbox/machine/index.ts";
import type { WatchContext } from "../context.ts";
import type { Observer } from "../observer.ts";

/** Records the processes that the steps have left running. */
export function watchLeftRunning(ctx: WatchContext & { readonly substrate: Substrate }): Observer {
  const { cluster, ledger, run, substrate } = ctx;
  const list = (): readonly ShellProcess[] => [...substrate.leftRunning(), ...(cluster.leftRunning?.() ?? [])];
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
  };
}
