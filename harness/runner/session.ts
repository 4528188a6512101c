/** What all runs of one command share. */
import { resolve } from "node:path";
import { setImmediate } from "node:timers/promises";
import pMap, { pMapSkip } from "p-map";
import { messageOf, plural, PROGRAM, runSecrets } from "../core/index.ts";
import type { InterventionHandler } from "../drill/debug/pause.ts";
import type { DownloadProxy } from "../sandbox/downloads/index.ts";
import type { DownloadAccess, DownloadRules, HostSupport, SubstrateKind } from "../sandbox/machine/index.ts";
import { mapSnapFiles } from "./with-values.ts";
import { Events } from "./events.ts";
import { Installations } from "./installations.ts";
import { rejectOnAbort, type Interrupts } from "./interrupts.ts";
import type { Reporter, RunEnd } from "./reporter.ts";
import type { RunOptions } from "./options.ts";
import type { Journal } from "./results/journal.ts";

/** All that the runner knows of whoever calls it. */
export interface Caller {
  /** Relative paths start here. */
  readonly cwd: string;
  readonly reporters: readonly Reporter[];
  readonly interrupts: Interrupts;
  /** Answers the pauses of `debug` and `practice`. */
  readonly interventionHandler?: InterventionHandler | undefined;
  /** Says how to run a drill that this computer cannot. */
  readonly skipAdvice?: string | undefined;
  /** Set if `reporters` only pass the events on to another process. */
  readonly waitForReporters?: () => Promise<void>;
}

/** Disposing a session removes its unpacked images and installations, and waits for its reporters. */
export class Session implements AsyncDisposable {
  /** With absolute paths. */
  readonly options: RunOptions;
  readonly cwd: string;
  readonly events: Events;
  readonly interrupts: Interrupts;
  readonly interventionHandler: InterventionHandler | undefined;
  readonly skipAdvice: string | undefined;
  /** Set with `--resume`. */
  readonly journal: Journal | undefined;
  /** In the order in which they ended. The ledgers are left out, since they are large. */
  readonly endedRuns: RunEnd[] = [];
  readonly installations: Installations = new Installations();
  readonly #hostSupport: Partial<Record<SubstrateKind, Promise<HostSupport>>> = {};
  readonly #forcedStop: Promise<void>;
  readonly #firstRunBegin = Promise.withResolvers<void>();
  readonly #waitForRemoteReporters: Caller["waitForReporters"];
  #downloadProxy: Promise<DownloadProxy> | undefined;

  constructor(
    options: RunOptions,
    { cwd, interrupts, interventionHandler, reporters, skipAdvice, waitForReporters }: Caller,
    journal?: Journal,
  ) {
    const absolute = (path: string | undefined): string | undefined => path && resolve(cwd, path);
    this.options = {
      ...options,
      out: resolve(cwd, options.out),
      runbook: absolute(options.runbook),
      load: absolute(options.load),
      data: absolute(options.data),
      ...(options.with && { with: mapSnapFiles(options.with, (file) => resolve(cwd, file)) }),
    };

    this.cwd = cwd;
    this.events = new Events([...reporters, { onRunBegin: () => this.#firstRunBegin.resolve() }]);
    this.interrupts = interrupts;
    this.journal = journal;
    this.interventionHandler = interventionHandler;
    this.skipAdvice = skipAdvice;
    this.#waitForRemoteReporters = waitForReporters;
    this.#forcedStop = rejectOnAbort(interrupts.forced).catch(() => {});

    if (journal?.warning !== undefined) this.events.warn(journal.warning);

    // The caller or a reporter may have loaded more variables.
    runSecrets.addVariables(process.env);
    // This takes a while, so it starts now. Each run reports its error.
    this.hostSupport(options.substrate).catch(() => {});
  }

  get isInterrupted(): boolean {
    return this.interrupts.graceful.aborted;
  }

  /** How many runs may be under way at once. */
  get jobs(): number {
    return this.options.jobs ?? 1;
  }

  hostSupport(kind: SubstrateKind = "process"): Promise<HostSupport> {
    this.#hostSupport[kind] ??= import("../sandbox/machine/index.ts").then(({ SUBSTRATES }) => SUBSTRATES[kind].find());
    return this.#hostSupport[kind];
  }

  /** Lets a run's machines download by these rules. All runs of the command share the proxy's CA and its cache. */
  async openDownloads(rules: DownloadRules): Promise<DownloadAccess> {
    this.#downloadProxy ??= import("../sandbox/downloads/index.ts").then(({ DownloadProxy }) => new DownloadProxy());
    return (await this.#downloadProxy).open(rules);
  }

  /**
   * Runs `--jobs` jobs at a time, and returns their results in order. Starts none after an interrupt or an error.
   * The first job runs alone until a drill has loaded, so that bad input is refused once, and before anything starts.
   * @throws the first error, but only after the running jobs have removed their clusters.
   */
  async runJobs<Item, Result>(items: readonly Item[], job: (item: Item) => Promise<Result>): Promise<Result[]> {
    const errors: unknown[] = [];
    const runUnlessStopped = async (item: Item): Promise<Result | typeof pMapSkip> => {
      if (this.isInterrupted || errors.length > 0) return pMapSkip;

      try {
        return await job(item);
      } catch (error) {
        errors.push(error);
        return pMapSkip;
      }
    };

    const firstJobEnd = Promise.withResolvers<void>();
    const mayStartOthers = Promise.race([this.#firstRunBegin.promise, firstJobEnd.promise]);
    const runInTurn = async (item: Item, index: number): Promise<Result | typeof pMapSkip> => {
      if (index === 0) return runUnlessStopped(item).finally(firstJobEnd.resolve);

      await mayStartOthers;
      return runUnlessStopped(item);
    };

    const results = await pMap(items, runInTurn, { concurrency: this.jobs });
    if (errors.length > 0) throw errors[0];
    return results;
  }

  /** Never rejects. */
  async noteLeftovers(): Promise<void> {
    try {
      const { leftovers } = await import("../sandbox/machine/index.ts");
      const crashedRuns = (await leftovers()).filter(({ state }) => state === "crashed");

      if (crashedRuns.length > 0) {
        this.events.info(
          `${plural(crashedRuns.length, "crashed run")} left files or processes behind. To remove them: ${PROGRAM} clean`,
        );
      }
    } catch (error) {
      this.events.info(`Leftovers of earlier runs could not be listed: ${messageOf(error)}`);
    }
  }

  /** After a forced stop, reporters get one turn of the event loop, which is enough to print. */
  async waitForReporters(): Promise<void> {
    const handled = this.events.flush().then(this.#waitForRemoteReporters);
    await Promise.race([handled, this.#forcedStop.then(() => setImmediate())]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    using _preparedFiles = (await this.#hostSupport.process?.catch(() => undefined))?.preparedFiles;
    await using _installations = this.installations;
    using _downloadProxy = await this.#downloadProxy?.catch(() => undefined);
    await this.waitForReporters();
  }
}
