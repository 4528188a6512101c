/** What every live part of one run shares. Not its business: what the drill is (drill/) or what was recorded (ledger/). */
import { xoroshiro128plus } from "pure-rand/generator/xoroshiro128plus";
import type { Clock } from "./clock.ts";

/** One run of one drill, as its live parts see it. */
export interface RunContext {
  /** Unique; also the name of the run's folder under `reports/` and the label on all that it starts. */
  readonly runId: string;
  readonly clock: Clock;
  readonly random: Random;
  /** Aborts when the run must end early. Everything that waits takes it. */
  readonly signal: AbortSignal;
  /** The run's own folder for nodes, certificates and sockets; removed at the end. */
  readonly workDir: string;
  /** Kept for the reader: logs and command output, below the run's report folder. */
  readonly evidenceDir: string;
}

/** The environment variable that every process of a run carries, so that `clean` and the residue audit know it by its label (law 10). */
export const RUN_LABEL_VARIABLE = "DRILLBOOK_RUN";

// Seeded randomness: the same seed gives the same schedule, keys and instants of injection.
// The generator is pure-rand's xoroshiro128plus (docs/decisions/).

/** A stream of numbers that only depends on its seed and its name. */
export interface Random {
  /** A number in [0, 1). */
  next(): number;
  /** An integer in [0, below). */
  integer(below: number): number;
  /** A stream of its own, so that one consumer more does not change what the others see. */
  fork(name: string): Random;
}

/** A stream for `seed` (any integer). */
export function seededRandom(seed: number): Random {
  const generator = xoroshiro128plus(seed | 0);
  const next = (): number => (generator.next() >>> 0) / 2 ** 32;
  return {
    next,
    integer: (below) => Math.floor(next() * below),
    fork: (name) => seededRandom(hash(`${seed}/${name}`)),
  };
}

/** FNV-1a, 32 bits: spreads a name over the seeds. */
function hash(text: string): number {
  let value = 0x811c9dc5;
  for (const character of text) {
    value ^= character.codePointAt(0) ?? 0;
    value = Math.imul(value, 0x01000193);
  }
  return value;
}
