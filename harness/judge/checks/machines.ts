/** Compares each member's machine after the recovery with what it was before the fault. */
import type { EntryOf } from "../../ledger/index.ts";
import { printable, type Evidence } from "../evidence.ts";

/** Something that the recovery has changed. A plan announces it by listing `setting` under `promises.settings`. */
export interface SettingChange {
  readonly setting: string;
  readonly text: string;
  /** Whether the change has a known bad effect. */
  readonly isHarmful: boolean;
  /** The line of the runbook that `text` cites. */
  readonly line?: number | undefined;
}

/** The bits that let a file's group and all others read it. */
const READABLE_BY_OTHERS = 0o044;

type MachineState = EntryOf<"machine-state">;

interface MachineChange {
  readonly setting: string;
  readonly text: string;
  /** Matches the commands that can make this change, so that the message can cite a line. */
  readonly command: RegExp;
}

/** Lists units and timers that are off, secrets that more users can read, files that all can change, new CAs, and a member that has lost a safeguard. */
export function machineChanges(evidence: Evidence): readonly SettingChange[] {
  const { after = [], before = [] } = Object.groupBy(evidence.all("machine-state"), ({ when }) => when);

  return after.flatMap((now) => {
    const own = before.find((state) => state.node === now.node);
    // A spare machine had no member before, so it is held to what the members had.
    const models = own === undefined ? before : [own, ...before];
    const changes = [
      ...stoppedUnits(now, own),
      ...openedKeys(now, models),
      ...newLimits(now, models),
      ...newlyWritableFiles(now, models),
      ...addedCas(now, models),
      ...lostSafeguards(now, models),
    ];

    return changes.map(({ command, setting, text }) => {
      const line = lastLineOf(command, now.node, evidence);
      const citation = line === undefined ? "" : ` (${evidence.ledger.header.runbook?.file}:${line})`;
      return { setting, isHarmful: true, text: `${now.node}: ${text}${citation}`, line };
    });
  });
}

function* stoppedUnits(now: MachineState, old: MachineState | undefined): Generator<MachineChange> {
  if (old === undefined) return;

  const disabledUnits = old.enabledUnits.filter((unit) => !now.enabledUnits.includes(unit));
  for (const unit of disabledUnits) {
    yield { setting: unit, text: `${unit} no longer starts at boot`, command: disabling(unit) };
  }

  for (const timer of old.activeTimers ?? []) {
    if (now.activeTimers?.includes(timer) || disabledUnits.includes(timer)) continue;
    const command = new RegExp(`systemctl .*stop .*${RegExp.escape(timer)}`);
    yield { setting: timer, text: `${timer} is left stopped`, command };
  }
}

function* openedKeys(now: MachineState, models: readonly MachineState[]): Generator<MachineChange> {
  for (const [path, mode] of Object.entries(now.keyModes)) {
    const oldMode = models.find((state) => path in state.keyModes)?.keyModes[path] ?? mode;
    const addedBits = parseInt(mode, 8) & ~parseInt(oldMode, 8);
    if ((addedBits & READABLE_BY_OTHERS) === 0) continue;

    yield {
      setting: path,
      text: `the private key ${path} had mode ${oldMode} and has ${mode}`,
      command: chmodOf(path),
    };
  }
}

function* newLimits(now: MachineState, models: readonly MachineState[]): Generator<MachineChange> {
  for (const limit of now.limits ?? []) {
    if (models.some((state) => state.limits?.includes(limit))) continue;

    const [name = "", value] = limit.replace("USec", "Sec").split("=");
    yield { setting: name, text: `the member's unit now has ${name}=${value}`, command: new RegExp(name) };
  }
}

function* newlyWritableFiles(now: MachineState, models: readonly MachineState[]): Generator<MachineChange> {
  for (const path of now.writableFiles ?? []) {
    if (models.some((state) => state.writableFiles?.includes(path))) continue;
    yield { setting: path, text: `every user can now change ${path}`, command: chmodOf(path) };
  }
}

function* addedCas(now: MachineState, models: readonly MachineState[]): Generator<MachineChange> {
  for (const [path, count] of Object.entries(now.caCounts ?? {})) {
    const oldCount = models.find((state) => state.caCounts?.[path])?.caCounts?.[path] ?? count;
    if (count > oldCount) {
      yield { setting: path, text: `${path} trusts a further CA`, command: new RegExp(RegExp.escape(path)) };
    }
  }
}

function* lostSafeguards(now: MachineState, models: readonly MachineState[]): Generator<MachineChange> {
  const old = models.find((state) => state.user !== null);

  if (now.user === "root" && old !== undefined && old.user !== "root") {
    yield { setting: "user", text: `the member ran as ${old.user} and runs as root`, command: /User=/ };
  }
  if (old?.isRestarted && !now.isRestarted) {
    yield { setting: "Restart", text: "systemd no longer restarts the member after a crash", command: /Restart=no/ };
  }
  if (now.isDatabasePublic && !old?.isDatabasePublic) {
    const command = /chmod (?:-R|--recursive) |chmod .*\/db\b/;
    yield { setting: "database-mode", text: "every user can now read the database", command };
  }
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

/** The line of the last such command that ran on the node. */
function lastLineOf(pattern: RegExp, node: string, { all }: Evidence): number | undefined {
  const step = all("step").findLast(
    ({ command = "", part, planLine, ...entry }) =>
      part === "recovery" && entry.node === node && planLine === undefined && pattern.test(command),
  );
  return step?.line;
}
