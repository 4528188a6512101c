/** Compares each member's machine after the recovery with what it was before the fault. */
import { printable, type Evidence } from "../evidence.ts";

/** Something that the recovery has changed. A plan announces it by listing `setting` under `promises.settings`. */
export interface SettingChange {
  readonly setting: string;
  readonly text: string;
  /** Whether the change has a known bad effect. */
  readonly isHarmful: boolean;
}

/** The bits that let a file's group and all others read it. */
const READABLE_BY_OTHERS = 0o044;

/** Lists units and timers that are off, secrets that more users can read, files that all can change, new CAs, and a member that has lost a safeguard. */
export function machineChanges(evidence: Evidence): readonly SettingChange[] {
  const { after = [], before = [] } = Object.groupBy(evidence.all("machine-state"), ({ when }) => when);
  return after.flatMap(
    ({ activeTimers = [], enabledUnits, isDatabasePublic, isRestarted, keyModes, node, user, ...now }) => {
      const own = before.find((state) => state.node === node);
      // A spare machine had no member before, so it is held to what the members had.
      const models = [...(own ? [own] : []), ...before];
      const change = (setting: string, text: string, command: RegExp): SettingChange => ({
        setting,
        isHarmful: true,
        text: `${node}: ${text}${citeLast(command, node, evidence)}`,
      });
      const units = (own?.enabledUnits ?? [])
        .filter((unit) => !enabledUnits.includes(unit))
        .map((unit) => change(unit, `${unit} no longer starts at boot`, disabling(unit)));
      const keys = Object.entries(keyModes).flatMap(([path, mode]) => {
        const oldMode = models.find((state) => path in state.keyModes)?.keyModes[path] ?? mode;
        const isOpened = (parseInt(mode, 8) & ~parseInt(oldMode, 8) & READABLE_BY_OTHERS) !== 0;
        return isOpened
          ? change(path, `the private key ${path} had mode ${oldMode} and has ${mode}`, chmodOf(path))
          : [];
      });
      const timers = (own?.activeTimers ?? [])
        .filter((timer) => !activeTimers.includes(timer) && units.every(({ setting }) => setting !== timer))
        .map((timer) =>
          change(timer, `${timer} is left stopped`, new RegExp(`systemctl .*stop .*${RegExp.escape(timer)}`)),
        );
      const old = models.find((state) => state.user !== null);
      const safeguards = [
        user === "root" &&
          old !== undefined &&
          old.user !== "root" &&
          change("user", `the member ran as ${old.user} and runs as root`, /User=/),
        old?.isRestarted &&
          !isRestarted &&
          change("Restart", "systemd no longer restarts the member after a crash", /Restart=no/),
        isDatabasePublic &&
          !old?.isDatabasePublic &&
          change("database-mode", "every user can now read the database", /chmod (?:-R|--recursive) |chmod .*\/db\b/),
      ];
      const isNew = (field: "limits" | "writableFiles") => (item: string) =>
        !models.some((state) => state[field]?.includes(item));
      const limits = (now.limits ?? []).filter(isNew("limits")).map((limit) => {
        const [name = "", value] = limit.replace("USec", "Sec").split("=");
        return change(name, `the member's unit now has ${name}=${value}`, new RegExp(name));
      });
      const writable = (now.writableFiles ?? [])
        .filter(isNew("writableFiles"))
        .map((path) => change(path, `every user can now change ${path}`, chmodOf(path)));
      const cas = Object.entries(now.caCounts ?? {})
        .filter(([path, count]) => count > (models.find((state) => state.caCounts?.[path])?.caCounts?.[path] ?? count))
        .map(([path]) => change(path, `${path} trusts a further CA`, new RegExp(RegExp.escape(path))));
      return [
        ...units,
        ...timers,
        ...keys,
        ...limits,
        ...writable,
        ...cas,
        ...safeguards.filter((found) => found !== false && found !== undefined),
      ];
    },
  );
}

/** Lists the users that the recovery has added to etcd. */
export function addedUsers({ all }: Evidence): readonly SettingChange[] {
  const differences = all("start-data-compared").at(-1)?.differences ?? [];
  return differences
    .flatMap(({ change, names }) => (change === "added" ? names : []))
    .map((name) => ({ setting: name, isHarmful: true, text: `etcd has a new user, ${printable(name)}` }));
}

/** Matches a command that keeps a unit from starting at boot. */
export function disabling(unit: string): RegExp {
  const name = RegExp.escape(unit.replace(/\.service$/, ""));
  return new RegExp(String.raw`systemctl\b.* (?:disable|mask)\b.* ${name}(?:\.service)?(?![\w.-])`);
}

/** Matches a `chmod` of the file, or of a folder above it. */
function chmodOf(path: string): RegExp {
  const folders = path.split("/").map((_, index, parts) => RegExp.escape(parts.slice(0, index + 1).join("/")));
  return new RegExp(String.raw`chmod .* (?:${folders.slice(1).join("|")})(?:/\*\S*|/)?(?!\S)`);
}

/** Returns ` (runbook.md:73)` for the last such command that ran on the node, or "". */
function citeLast(pattern: RegExp, node: string, { all, ledger }: Evidence): string {
  const step = all("step").findLast(
    ({ command = "", part, planLine, ...entry }) =>
      part === "recovery" && entry.node === node && planLine === undefined && pattern.test(command),
  );
  return step === undefined ? "" : ` (${ledger.header.runbook?.file}:${step.line})`;
}
