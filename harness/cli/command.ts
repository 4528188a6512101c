/** What the files in commands/ share. They import what does the work only when they run, to keep startup fast. */
import type { RunOptions } from "../runner/options.ts";
import type { Terminal } from "../runner/terminal/index.ts";

/** Options that only tests set. */
export type TestOverrides = Pick<RunOptions, "scenariosDir" | "workerModule">;

export interface CommandContext {
  readonly terminal: Terminal;
  readonly overrides: TestOverrides;
  /** Sets the exit code, which is 0 by default. */
  readonly exitWith: (code: number) => void;
}

export const EXIT_CODES_HELP = `
Exit codes:
  0    passed
  1    failed: the cluster did not recover, acknowledged writes were lost, an objective was missed,
       or something else is wrong with the recovered cluster; the report names it
  2    usage error: nothing was started
  3    broken: Drillbook or its environment failed, so the runbook could not be evaluated
  4    inconclusive: not enough evidence, or a drill was skipped without --allow-skips
  130  interrupted
If you run several drills, you get the most severe exit code. From most to least severe: 1, 3, 130, 4, 0.`;
