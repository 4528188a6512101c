/** Lists the units on a machine, such as an exporter, a client of the store or a socket. Timers have a list of their own. */
import { waitUntil, type RunContext } from "../../../core/index.ts";
import { isSystemService, type Machine } from "../../../sandbox/machine/index.ts";

/** systemd's default for `TimeoutStartSec=`. */
const START_WITHIN_MS = 90_000;
const POLL_MS = 500;

const SHOW_UNITS =
  "systemctl show --property=Id,ActiveState,SubState,Job,FragmentPath,TriggeredBy,Restart,NRestarts,MainPID,FreezerState '*'";
/** The state `T` means that a signal has stopped the process (proc_pid_status(5)). */
const LIST_STOPPED_PIDS = "{ grep -ls '^State:.T' /proc/[0-9]*/status || true; } | cut -d/ -f3";

/** The operating system's units of these kinds run no program, and come and go with the units that need them. */
const SYSTEM_STRUCTURE = /^(?:\/usr)?\/lib\/systemd\/.*\.(?:target|slice|mount|automount)$/;

/** A program such as containerd makes these for each pod and container. systemd writes a file for them, too. */
const TRANSIENT_GROUP = /^\/run\/systemd\/transient\/.*\.(?:scope|slice)$/;

/** A unit's properties, as `systemctl show` prints them. */
type Unit = Readonly<Record<string, string | undefined>> & { readonly Id: string };

interface ListedUnits {
  readonly activeServices: readonly string[];
  /** Every service whose main process is frozen. One that starts on demand is not started again either. */
  readonly frozenServices: readonly string[];
  /** Those of the known units that did not finish starting in time. */
  readonly startingServices: readonly string[];
}

/** @param knownUnits the units that were active before the fault. If one is still starting, waits a limited time for it. */
export async function listUnits(
  machine: Pick<Machine, "run">,
  run: Pick<RunContext, "clock" | "signal">,
  knownUnits: readonly string[],
): Promise<ListedUnits> {
  let units: readonly Unit[] = [];
  let starting: readonly Unit[] = [];
  let firstPoll: readonly Unit[] | undefined;

  // Don't wait for a service in a crash loop: polls may always miss its brief uptime. The judge uses its crashes
  // instead.
  const isLooping = (unit: Unit): boolean => hasCrashedTwiceSince(firstPoll ?? [], unit);

  const haveSettled = async (): Promise<boolean> => {
    units = parseUnits(await machine.run(SHOW_UNITS));
    firstPoll ??= units;
    starting = units.filter((unit) => isStarting(unit) && !isLooping(unit) && knownUnits.includes(unit.Id));
    return starting.length === 0;
  };
  await waitUntil(run, START_WITHIN_MS, haveSettled, POLL_MS);

  const stoppedPids = (await machine.run(LIST_STOPPED_PIDS)).split("\n").filter(Boolean);
  const compared = units.filter((unit) => knownUnits.includes(unit.Id) || isCompared(unit));
  const active = compared.filter((unit) => isActive(unit) || isLooping(unit));
  const frozen = units.filter((unit) => isFrozen(unit, stoppedPids));

  return { activeServices: namesOf(active), frozenServices: namesOf(frozen), startingServices: namesOf(starting) };
}

function namesOf(units: readonly Unit[]): readonly string[] {
  return units.map(({ Id }) => Id);
}

function parseUnits(output: string): readonly Unit[] {
  return output
    .split("\n\n")
    .map((block) => Object.fromEntries(block.split("\n").map((line) => line.split("=", 2))))
    .filter((properties): properties is Unit => properties.Id !== undefined);
}

/** Every unit that has a unit file is compared, with these few exceptions. */
function isCompared(unit: Unit): boolean {
  const { FragmentPath: file = "", Id: id } = unit;
  const isSystemUnit = isSystemService(id.replace(/\.\w+$/, "")) || SYSTEM_STRUCTURE.test(file);
  const hasUnitFile = file !== "" && !TRANSIENT_GROUP.test(file);

  return hasUnitFile && !isSystemUnit && !id.endsWith(".timer") && !startsOnDemand(unit);
}

/** A service with `Restart=` is meant to keep running, even if a timer or a path starts it. */
function startsOnDemand({ Restart: restart = "no", TriggeredBy: triggers = "" }: Unit): boolean {
  const hasSocket = triggers.split(" ").some((trigger) => trigger.endsWith(".socket"));
  return hasSocket || (triggers !== "" && restart === "no");
}

function isActive({ ActiveState: state }: Unit): boolean {
  return state === "active" || state === "reloading";
}

/** A unit that waits for another one is still inactive, but has a job. One that has just crashed may be restarted next. */
function isStarting({ ActiveState: state, Job: job }: Unit): boolean {
  return state === "activating" || state === "deactivating" || Boolean(job);
}

/** In the state `auto-restart`, the last of the counted restarts has ended too. */
function hasCrashedTwiceSince(earlierPoll: readonly Unit[], unit: Unit): boolean {
  const earlier = earlierPoll.find(({ Id }) => Id === unit.Id);
  const restartCount = Number(unit["NRestarts"]) - Number(earlier?.["NRestarts"]);

  return unit["SubState"] === "auto-restart" && restartCount >= 2;
}

/** `systemctl freeze` uses the cgroup's freezer instead of a signal. */
function isFrozen({ FreezerState: freezer = "", MainPID: pid = "0" }: Unit, stoppedPids: readonly string[]): boolean {
  return pid !== "0" && (stoppedPids.includes(pid) || freezer.startsWith("frozen"));
}
