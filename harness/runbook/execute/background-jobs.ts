/** Records the duration of the background jobs that a plan's steps start in one shell. */
import { tryOr } from "../../core/index.ts";
import type { MachineDriver } from "../../sandbox/machine/index.ts";
import type { NamedMachine, PartOptions } from "./execute-options.ts";

/** A shell does not report the end of a job. */
export const POLL_JOBS_EVERY_MS = 20;

export function isAlive({ disk }: MachineDriver, pid: number): boolean {
  return tryOr(() => disk.exists(`/proc/${pid}`), false);
}

export class BackgroundJobs implements Disposable {
  readonly #host: NamedMachine;
  readonly #options: PartOptions;
  readonly #stepStartMsByPid = new Map<number, number>();
  readonly #runningPids = new Set<number>();
  #poll: NodeJS.Timeout | undefined;

  constructor(host: NamedMachine, options: PartOptions) {
    this.#host = host;
    this.#options = options;
  }

  get isAnyRunning(): boolean {
    return this.#runningPids.size > 0;
  }

  /** Call this at the end of a step, with all jobs that the shell then has. */
  update(pids: readonly number[], stepStartMs: number): void {
    this.#end((pid) => !pids.includes(pid));

    for (const pid of pids) {
      // A pipeline keeps the id of its first process, so the shell may list a job that seemed to have ended.
      if (!this.#stepStartMsByPid.has(pid)) this.#stepStartMsByPid.set(pid, stepStartMs);
      this.#runningPids.add(pid);
      this.#poll ??= setInterval(() => this.#end((job) => !isAlive(this.#host.machine, job)), POLL_JOBS_EVERY_MS);
    }
  }

  [Symbol.dispose](): void {
    clearInterval(this.#poll);
    this.#end(() => true);
  }

  #end(hasEnded: (pid: number) => boolean): void {
    const { recorder, run } = this.#options;

    for (const [pid, fromMs] of this.#stepStartMsByPid) {
      if (!this.#runningPids.has(pid) || !hasEnded(pid)) continue;

      const atMs = run.clock.nowMs();
      this.#runningPids.delete(pid);
      recorder.record({
        kind: "background-job",
        atMs,
        node: this.#host.name,
        startedBy: "step",
        fromMs,
        untilMs: atMs,
      });
    }
  }
}
