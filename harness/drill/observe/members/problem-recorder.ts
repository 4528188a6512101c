/** Sorts the warnings and errors of logs into kinds, and records those that did not occur before the fault. */
import { memoize, redact } from "../../../core/index.ts";
import type { EntryOf } from "../../../ledger/index.ts";
import type { LogWarning } from "../../../sandbox/store/index.ts";
import type { ObserverContext } from "../context.ts";

type LoggedProblem = EntryOf<"trouble">;

const MAX_TEXT_LENGTH = 500;
/** The verdict quotes a fatal error in full, and etcd may put the whole member list before its reason. */
const MAX_FATAL_LENGTH = 4000;
/**
 * The maximum number of kinds per node, source and level. The first ones are kept, since a cause precedes its effects.
 */
const MAX_KINDS = 40;

/**
 * The members' logs and the kubelet's log have separate recorders, which share this map so that their ids don't
 * collide.
 */
const idsByKindIn = memoize((_ledger: object) => new Map<string, number>());

/**
 * Records each kind of problem when it first occurs. Records the counts after the runbook, before Drillbook's restarts,
 * and on disposal.
 */
export class ProblemRecorder implements Disposable {
  readonly #ctx: Pick<ObserverContext, "ledger" | "run">;
  readonly #subscription: Disposable;
  readonly #usualKinds = new Set<string>();
  /** By log and level, then by kind. */
  readonly #problems = new Map<string, Map<string, LoggedProblem>>();
  readonly #recorded = new WeakSet<LoggedProblem>();
  #faultAtMs = Infinity;

  constructor(ctx: Pick<ObserverContext, "ledger" | "run">) {
    this.#ctx = ctx;
    this.#subscription = ctx.ledger.subscribe((entry) => {
      if (entry.kind !== "phase") return;

      if (entry.phase === "fault") this.#faultAtMs = entry.atMs;
      if (entry.phase === "convergence" || entry.phase === "rolling-restart") this.#flush();
    });
  }

  add(warning: LogWarning, { atMs, node, source }: Pick<LoggedProblem, "atMs" | "node" | "source">): void {
    const { error, level, message } = warning;
    // Ids, ports, durations and indexes differ from line to line.
    const kind = `${source} ${level} ${message} ${error}`
      .slice(0, 2 * MAX_TEXT_LENGTH)
      .replaceAll(/[\wµ.]+/g, withoutNumber);
    if (atMs < this.#faultAtMs) this.#usualKinds.add(kind);
    if (this.#usualKinds.has(kind)) return;

    const log = `${node} ${source} ${level}`;
    const problems = this.#problems.get(log) ?? new Map<string, LoggedProblem>();
    this.#problems.set(log, problems);

    const earlier = problems.get(kind);
    if (earlier !== undefined) {
      problems.set(kind, { ...earlier, ...warning, count: earlier.count + 1, lastAtMs: atMs });
      return;
    }
    if (problems.size >= MAX_KINDS) return;

    const ids = idsByKindIn(this.#ctx.ledger);
    const troubleId = ids.get(kind) ?? ids.size;
    ids.set(kind, troubleId);

    const times = { atMs, firstAtMs: atMs, lastAtMs: atMs };
    const problem: LoggedProblem = { kind: "trouble", troubleId, node, source, ...warning, count: 1, ...times };
    problems.set(kind, problem);
    this.#record(problem);
  }

  /** Records the counts that have grown. */
  #flush(): void {
    for (const problem of this.#problems.values().flatMap((problems) => problems.values())) {
      if (!this.#recorded.has(problem)) this.#record(problem);
    }
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
    this.#flush();
  }

  #record(problem: LoggedProblem): void {
    const { ledger, run } = this.#ctx;
    const maxLength = problem.level === "fatal" ? MAX_FATAL_LENGTH : MAX_TEXT_LENGTH;
    const message = shorten(redact(problem.message), maxLength);
    const error = problem.error && shorten(redact(problem.error), maxLength);

    this.#recorded.add(problem);
    ledger.record({ ...problem, atMs: run.clock.nowMs(), message, error });
  }
}

function withoutNumber(word: string): string {
  return /\d/.test(word) ? "#" : word;
}

/** Shortens a message by cutting out its middle, because Go errors end with their root cause. */
export function shorten(text: string, maxLength: number): string {
  const half = maxLength / 2;
  return text.length <= maxLength ? text : `${text.slice(0, half - 1)}…${text.slice(-half)}`;
}
