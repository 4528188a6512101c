/** The tasks that need machines or Linux programs. A task may run in a container, so it takes and returns JSON. */
import type { BackupContents } from "../../sandbox/data-files/etcd/backup.ts";
import type { BackupFinding } from "../../sandbox/data-files/backup/findings.ts";
import type { TrialOptions } from "../../sandbox/data-files/trial-restore.ts";
import type { CatalogueEntry } from "../load/catalogue.ts";
import type { Cleanup } from "../clean.ts";
import type { CompareRequest, RunbookComparison } from "../series/compare.ts";
import { Events } from "../events.ts";
import { rejectOnAbort } from "../interrupts.ts";
import type { RunOptions } from "../options.ts";
import type { RtoResult } from "../results/stored-rto.ts";
import type { RtoOptions, SizesResult } from "../series/rto.ts";
import type { SuiteRun } from "../suite/run-suite.ts";
import type { Caller } from "../session.ts";

interface Signatures {
  run(request: { drills: readonly CatalogueEntry[]; options: RunOptions }): SuiteRun;
  compare(request: CompareRequest): RunbookComparison;
  rto(request: { drill: string; options: RtoOptions }): RtoResult;
  sizes(request: { drill: string; options: RtoOptions }): SizesResult;
  restore(request: {
    snapshot: string;
    contents: BackupContents;
    options: Omit<TrialOptions, "cwd" | "progress">;
  }): readonly BackupFinding[];
  install(request: { names: readonly string[] }): void;
  clean(request: { runIds: readonly string[] }): Cleanup;
  enterableRuns(request: object): readonly string[];
}

export type TaskName = keyof Signatures;
export type RequestOf<Name extends TaskName> = Parameters<Signatures[Name]>[0];
export type ResultOf<Name extends TaskName> = ReturnType<Signatures[Name]>;

type Tasks = { readonly [Name in TaskName]: (request: RequestOf<Name>, caller: Caller) => Promise<ResultOf<Name>> };

export const TASKS: Tasks = {
  async run({ drills, options }, caller) {
    const { runSuite } = await import("../suite/run-suite.ts");
    return runSuite(drills, options, caller);
  },

  async compare(request, caller) {
    const { compareRunbooks } = await import("../series/compare.ts");
    return compareRunbooks(request, caller);
  },

  async rto({ drill, options }, caller) {
    const { testRto } = await import("../series/rto.ts");
    return testRto(drill, options, caller);
  },

  async sizes({ drill, options }, caller) {
    const { measureSizes } = await import("../series/rto.ts");
    return measureSizes(drill, options, caller);
  },

  async restore({ contents, options, snapshot }, { cwd, interrupts, reporters }) {
    const { tryRestore } = await import("../../sandbox/data-files/trial-restore.ts");
    const restoring = tryRestore(snapshot, contents, { ...options, cwd, progress: new Events(reporters).info });
    // What it has started ends with this process.
    return Promise.race([restoring, rejectOnAbort(interrupts.graceful)]);
  },

  async install({ names }, { interrupts, reporters }) {
    const { install } = await import("../install.ts");
    const events = new Events(reporters);
    await install(names, { progress: events.info, status: events.status, signal: interrupts.graceful });
    await events.flush();
  },

  async clean({ runIds }) {
    const { cleanLeftovers } = await import("../clean.ts");
    return cleanLeftovers(runIds);
  },

  async enterableRuns() {
    const { enterableRuns } = await import("../../drill/debug/shell-socket.ts");
    return enterableRuns();
  },
};
