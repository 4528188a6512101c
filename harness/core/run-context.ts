import { xoroshiro128plus } from "pure-rand/generator/xoroshiro128plus";
import type { Clock } from "./clock.ts";

export interface RunContext {
  /** The run's unique id. Names its directory under `reports/` and labels its processes and containers. */
  readonly runId: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly signal: AbortSignal;
  /** The temporary directory for nodes, certificates and sockets. Removed when the run ends. */
  readonly workDir: string;
  /** The directory for logs and command output. When the run ends, the report gets a redacted copy. */
  readonly evidenceDir: string;
  /** The directory with the run's ledger, which no machine may get. @internal */
  readonly runDir?: string;
  /** Whether only the stderr of the user's failed commands may be recorded, since they get outside secrets. @internal */
  readonly hidesOutput?: boolean;
  /** The user's host names, by node. A name that the plan maps to a role appears once that role is bound. @internal */
  readonly hostNames?: ReadonlyMap<string, string>;
}

/** The name by which a sentence mentions a machine while the drill runs. Commands and data fields use the node. */
export function hostNameOf({ hostNames }: Pick<RunContext, "hostNames">, node: string): string {
  return hostNames?.get(node) ?? node;
}

/** The environment variable that marks a run's processes, so that cleanup leaves other processes alone. */
export const RUN_LABEL_VARIABLE = "DRILLBOOK_RUN";

/** A seeded random generator. The same seed gives the same schedule, keys and injection times. */
export interface Random {
  /** A number in [0, 1). */
  next(): number;
  /** Returns an integer in [0, limit). */
  integer(limit: number): number;
  /** Returns an independent generator. Drawing from the fork does not change the parent's sequence. */
  fork(name: string): Random;
}

export function seededRandom(seed: number): Random {
  const generator = xoroshiro128plus(seed | 0);
  const next = (): number => (generator.next() >>> 0) / 2 ** 32;
  return {
    next,
    integer: (limit) => Math.floor(next() * limit),
    fork: (name) => seededRandom(fnv1aHash(`${seed}/${name}`)),
  };
}

/** Computes the 32-bit FNV-1a hash, which derives a forked generator's seed from its name. */
function fnv1aHash(text: string): number {
  let value = 0x811c9dc5;
  for (const character of text) {
    value ^= character.codePointAt(0) ?? 0;
    value = Math.imul(value, 0x01000193);
  }
  return value;
}
