/** Lists what is still starting or scheduled on a machine, and so may cure a failure without another step. */
import { z } from "zod";
import { isOwnUnit, isUnitActive, isUnitStarting } from "../../../analysis/changes/index.ts";
import { runTimeOf, type Clock } from "../../../core/index.ts";
import type { UnitState } from "../../../ledger/index.ts";
import type { Machine } from "../../../sandbox/machine/index.ts";
import type { ProspectsQuery } from "./deadline.ts";

/** Drillbook does not read their tables, so a job may be due at any time. */
const SCHEDULERS: ReadonlySet<string> = new Set(["cron.service", "crond.service", "atd.service"]);

/** A unit that systemd has restarted this often is in a crash loop, like a client of the members that are down. */
const RESTARTS_OF_A_LOOP = 2;

/** The times are in microseconds since 1970. One that is not set is null or 0, depending on systemd's version. */
const TIMERS = z.array(z.object({ unit: z.string(), next: z.number().nullable(), last: z.number().nullable() }));

/**
 * Names the units that are starting, and the services that run only since the fault, such as one of `systemd-run`.
 * @param activeBefore the machine's services before the fault. Undefined if they are not known.
 */
export function busyUnitsOf(units: readonly UnitState[], activeBefore: readonly string[] | undefined): string[] {
  const isNew = ({ file, name }: UnitState): boolean =>
    activeBefore === undefined ? file.startsWith("/run/systemd/transient/") : !activeBefore.includes(name);

  const isBusy = (unit: UnitState): boolean => {
    if (SCHEDULERS.has(unit.name)) return isUnitActive(unit);
    // A target runs nothing. After a boot, it only waits for its units, such as a member that lacks its quorum.
    if (unit.name.endsWith(".target")) return false;
    if (unit.restartCount >= RESTARTS_OF_A_LOOP) return false;
    if (isUnitStarting(unit)) return true;

    return unit.name.endsWith(".service") && unit.subState === "running" && isNew(unit);
  };

  return units.filter((unit) => isOwnUnit(unit.name) && isBusy(unit)).map(({ name }) => name);
}

export type TimerQuery = Pick<ProspectsQuery, "lastChangeAtMs" | "untilMs">;

/** Names the timers that elapse before the wait ends. One that has elapsed since the last change has cured nothing. */
export async function listDueTimers(
  machine: Pick<Machine, "run">,
  clock: Clock,
  { lastChangeAtMs, untilMs }: TimerQuery,
): Promise<string[]> {
  const timers = TIMERS.parse(JSON.parse(await machine.run("systemctl list-timers --output=json")));
  const timeOf = (unixUs: number | null): number | undefined => (unixUs ? runTimeOf(clock, unixUs / 1000) : undefined);

  return timers
    .filter(({ next, unit }) => isOwnUnit(unit) && (timeOf(next) ?? Infinity) < untilMs)
    .filter(({ last }) => (timeOf(last) ?? -Infinity) < lastChangeAtMs)
    .map(({ unit }) => unit);
}
