/**
 * Remembers which files of the project a machine has got. A backup or the site's setup may write over one of them, such as
 * a committed dump. The runbook must then find the new dump, so a file is copied again only after an edit on the host.
 */
import { lstatSync } from "node:fs";
import { posix } from "node:path";
import { tryOr, unlessMissing } from "../../../core/index.ts";
import type { MachineDriver } from "../../../sandbox/machine/index.ts";
import type { NamedMachine, Target } from "../execute-options.ts";
import { WORKSTATION_ROLE } from "../../run-env.ts";
import { trackedFileFilter } from "../../code/tracked-files.ts";

/** For each path on a machine: which file of the host it came from, and that file's version. */
const originsByMachine = new WeakMap<MachineDriver, Map<string, string>>();

/** For each path on a machine: the file or link of the host that it came from. */
const sourcesByMachine = new WeakMap<MachineDriver, Map<string, string>>();

/** Whether the machine has got this version of the host's `source` at `target`. It may have changed the file since. */
export function hasCopy(machine: MachineDriver, source: string, target: string): boolean {
  const origin = originsByMachine.get(machine)?.get(target);
  return origin === originOf(source) && tryOr(() => machine.disk.exists(target), false);
}

/** Notes that the host's `source` goes to the machine's `target`. @returns false if it is there already. */
export function registerCopy(machine: MachineDriver, source: string, target: string): boolean {
  const stats = lstatSync(source);
  if (!stats.isDirectory()) rememberSource(machine, source, target);

  if (!stats.isFile()) return true;
  if (hasCopy(machine, source, target)) return false;

  const origins = originsByMachine.get(machine) ?? new Map<string, string>();
  originsByMachine.set(machine, origins);
  origins.set(target, originOf(source));
  return true;
}

function rememberSource(machine: MachineDriver, source: string, target: string): void {
  const sources = sourcesByMachine.get(machine) ?? new Map<string, string>();
  sourcesByMachine.set(machine, sources);
  sources.set(target, source);
}

/** The paths at which the machine had got one of the project's tracked files, and no longer has that file. */
export function missingTrackedCopies(machine: MachineDriver): readonly string[] {
  const copies = [...(sourcesByMachine.get(machine) ?? [])].map(([target, source]) => ({ source, target }));

  // A listing is quicker than a look at each file.
  const missing = [...Map.groupBy(copies, ({ target }) => posix.dirname(target))].flatMap(([folder, inFolder]) => {
    const entries = unlessMissing(() => [...machine.disk.entries(folder)], []);
    const statsByName = new Map(entries.map(({ name, stats }) => [name, stats]));

    return inFolder.filter(({ source, target }) => {
      const stats = statsByName.get(posix.basename(target));
      if (stats === undefined || stats.isFolder) return true;

      // A tracked link may always have led nowhere on this machine.
      return (
        stats.isLink && !unlessMissing(() => machine.disk.exists(target) || lstatSync(source).isSymbolicLink(), false)
      );
    });
  });

  const isTracked = trackedFileFilter();
  return missing
    .filter(({ source }) => isTracked(source))
    .map(({ target }) => target)
    .toSorted();
}

/** Lets the next copy replace the files that the machine has changed since this time. */
export function forgetCopiesChangedSince(machine: MachineDriver, sinceUnixMs: number): void {
  const origins = originsByMachine.get(machine) ?? new Map<string, string>();

  for (const target of origins.keys()) {
    const modifiedAtUnixMs = tryOr(() => Number(machine.disk.stat(target).modifiedAtUnixNs) / 1e6, Infinity);
    if (modifiedAtUnixMs >= sinceUnixMs) origins.delete(target);
  }
}

/** Which version of the host's file each machine has got at each path. It can be sent to another process. */
export type CopiesByMachine = Readonly<Record<string, Readonly<Record<string, string>>>>;

type Machines = Pick<Target["cluster"], "nodes" | "workstation">;

/** Lists the files that the machines have got so far. */
export function copiesOn(machines: Machines): CopiesByMachine {
  const entries = namedDrivers(machines).map(({ machine, name }) => {
    const origins = originsByMachine.get(machine) ?? [];
    return [name, Object.fromEntries(origins)];
  });
  return Object.fromEntries(entries) as CopiesByMachine;
}

/** Notes that machines from saved disks have these files already, so that the installer's changes to them stay. */
export function restoreCopies(machines: Machines, copies: CopiesByMachine): void {
  for (const { machine, name } of namedDrivers(machines)) {
    originsByMachine.set(machine, new Map(Object.entries(copies[name] ?? {})));
  }
}

function namedDrivers({ nodes, workstation }: Machines): readonly NamedMachine[] {
  return [...nodes, { name: WORKSTATION_ROLE, machine: workstation }];
}

function originOf(source: string): string {
  const { dev, ino, mtimeMs } = lstatSync(source);
  return `${dev}:${ino}:${mtimeMs}`;
}
