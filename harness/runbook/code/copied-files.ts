/**
 * Remembers which files of the project a machine has got. A backup may write over one of them, such as a dump that is
 * also committed. The runbook must then find the new dump, so a file is copied again only after an edit on the host.
 */
import { lstatSync } from "node:fs";
import { tryOr } from "../../core/index.ts";
import type { MachineDriver } from "../../machine/index.ts";

/** For each path on a machine: which file of the host it came from, and that file's version. */
const originsByMachine = new WeakMap<MachineDriver, Map<string, string>>();

/** Notes that the host's `source` goes to the machine's `target`. @returns false if it is there already. */
export function registerCopy(machine: MachineDriver, source: string, target: string): boolean {
  const stats = lstatSync(source);
  if (!stats.isFile()) return true;

  const origins = originsByMachine.get(machine) ?? new Map<string, string>();
  originsByMachine.set(machine, origins);

  const origin = `${stats.dev}:${stats.ino}:${stats.mtimeMs}`;
  const isThere = origins.get(target) === origin && tryOr(() => machine.disk.exists(target), false);
  origins.set(target, origin);
  return !isThere;
}
