/** Brings a ledger of an earlier Drillbook to the current schema, in memory. The file never changes. */

/** A line of a ledger that is parsed, but not validated yet. */
export type RawLine = Readonly<Record<string, unknown>>;

export interface RawLedger {
  readonly header: RawLine;
  /** An entry that an upgrade has dropped is undefined, so that the others keep their line numbers. */
  readonly entries: readonly (RawLine | undefined)[];
}

/** The change from one schema version to the next. It must not use the current schemas, since those will change. */
export interface Upgrade {
  /** Gets the entries as they were before this upgrade. */
  readonly header?: (header: RawLine, entries: readonly RawLine[]) => RawLine;
  /** Gets every entry, and the ledger as it was before this upgrade. Returns undefined to drop the entry. */
  readonly entry?: (entry: RawLine, header: RawLine, entries: readonly RawLine[]) => RawLine | undefined;
}

/** The schema version of Drillbook 0.4.0. */
export const OLDEST_SCHEMA_VERSION = 11;

/** The warm-up could lower the rates, and then began again. Now the header has the only rates. */
const FIXED_RATES: Upgrade = {
  header: (header, entries) => {
    const lowered = entries.findLast(({ kind }) => kind === "rate-lowered");
    if (lowered === undefined) return header;

    const { serviceProbe, workload } = lowered;
    return { ...header, plan: { ...(header["plan"] as RawLine), serviceProbe, workload } };
  },
  entry: (entry) =>
    entry["kind"] === "rate-lowered" ? { kind: "phase", atMs: entry["atMs"], phase: "workload" } : entry,
};

/** A workload needed 90 % of the writes of 5 s. Now it needs a number of them. */
const COUNTED_WRITES: Upgrade = {
  header: (header) => ({ ...header, plan: withCountedWrites(header["plan"] as RawLine) }),
};

/** The check of a second cluster has a workload of its own, and may be inside another check. */
function withCountedWrites(parent: RawLine): RawLine {
  const checks = parent["checks"] as readonly RawLine[] | undefined;
  const upgraded = { ...parent, ...(checks && { checks: checks.map(withCountedWrites) }) };

  const workload = parent["workload"] as { writesPerSecond: number; minimum: RawLine } | undefined;
  if (workload === undefined) return upgraded;

  const { lastWriteWithinMs } = workload.minimum;
  const acknowledgedWrites = Math.min(135, Math.max(1, Math.ceil(4.5 * workload.writesPerSecond)));
  return { ...upgraded, workload: { ...workload, minimum: { acknowledgedWrites, lastWriteWithinMs } } };
}

/** The header's `spec` was called `plan`, as the runbook's plan is. */
const PLAN_TO_SPEC: Upgrade = {
  header: ({ plan, ...header }) => ({ ...header, spec: plan }),
};

/** `run --interrupt` is gone, with its check. Such a run now begins with an error, so it cannot pass. */
const WITHOUT_INTERRUPT: Upgrade = {
  header: (header) => {
    const checks = checksOf(header).filter((check) => !isInterruptCheck(check));
    return { ...header, spec: { ...(header["spec"] as RawLine), checks } };
  },
  entry: (entry, header) => {
    if (entry["kind"] === "copies") return undefined;

    if (entry["kind"] === "step") {
      const { again: _again, ...step } = entry;
      return step;
    }

    const isFirstPhase = entry["kind"] === "phase" && entry["phase"] === "preflight";
    if (!isFirstPhase || !checksOf(header).some(isInterruptCheck)) return entry;

    const message = "this run used --interrupt, which Drillbook can no longer judge";
    return { ...entry, kind: "run-error", outcome: "broken", message };
  },
};

function checksOf(header: RawLine): readonly RawLine[] {
  return (header["spec"] as { checks: readonly RawLine[] }).checks;
}

function isInterruptCheck({ id }: RawLine): boolean {
  return id === "second-start-harmless";
}

/** A drill could continue after a failed step, and a step's output could excuse a failure. Now such a step has failed. */
const ONE_RULE: Upgrade = {
  entry: (entry) => {
    if (entry["kind"] === "lack") {
      const { effect, ...dependency } = entry;
      return effect === "refused" ? { ...dependency, kind: "missing-dependency" } : undefined;
    }
    if (entry["passedOver"] === undefined) return entry;

    const { expect: _expect, passedOver: _passedOver, ...failedStep } = entry;
    return failedStep;
  },
};

/** `compare` read a list of allowances from the header. Now it compares the drills themselves. */
const WITHOUT_WAIVERS: Upgrade = {
  header: (header) => {
    const spec = omit(header["spec"], ["mayDelete", "maySelfHeal", "hasEarlierBackup", "verifyDigests"]);
    const runbook = header["runbook"] as RawLine | null | undefined;
    if (runbook?.["plan"] === undefined) return { ...header, spec };

    return { ...header, spec, runbook: { ...runbook, plan: omit(runbook["plan"], ["waivers"]) } };
  },
};

function omit(record: unknown, names: readonly string[]): RawLine {
  return Object.fromEntries(Object.entries(record as RawLine).filter(([name]) => !names.includes(name)));
}

/** Fills in what earlier versions left to their readers: whether a restart was a reboot, and the text of each step. */
const OMITTED_FIELDS: Upgrade = {
  header: withoutAddedCommands,
  entry: (entry, header, entries) => {
    if (entry["kind"] === "runbook-edited") return withoutAddedCommands(entry);
    if (entry["kind"] === "step") return withWrittenText(entry, header, entries);

    const isRestartOfNode = entry["kind"] === "restart" && entry["node"] !== null && entry["event"] !== "not-steady";
    return isRestartOfNode && hasUnmarkedReboots(entries) ? { ...entry, isReboot: true } : entry;
  },
};

/** Before `isReboot`, a drill rebooted the machines whose member is a unit. */
function hasUnmarkedReboots(entries: readonly RawLine[]): boolean {
  const entriesOf = (kind: string): readonly RawLine[] => entries.filter((entry) => entry["kind"] === kind);
  if (entriesOf("restart").some(({ isReboot }) => isReboot)) return false;

  const units = new Set(entriesOf("machine-state").flatMap(({ enabledUnits }) => enabledUnits));
  return entriesOf("process").some(({ process }) => units.has(`${String(process)}.service`));
}

/** Up to 0.6.0, a plan had no `commands`, and listed each command that it adds as a replacement of line 1. */
function withoutAddedCommands(parent: RawLine): RawLine {
  const runbook = parent["runbook"] as RawLine | null | undefined;
  const plan = runbook?.["plan"] as { commands?: unknown; exceptions: readonly RawLine[] } | undefined;
  if (plan === undefined || plan.commands !== undefined) return parent;

  const exceptions = plan.exceptions.filter(({ line, quote }) => line !== 1 || quote !== "before");
  return { ...parent, runbook: { ...runbook, plan: { ...plan, exceptions } } };
}

/** Up to 0.6.0, a step of a Markdown runbook had only the command that ran. */
function withWrittenText(step: RawLine, header: RawLine, entries: readonly RawLine[]): RawLine {
  const { command, file, line, part, planLine, written } = step;
  const isAddedByPlan = part === "preparation" && line === 1 && planLine !== undefined;
  if (written !== undefined || file !== undefined || isAddedByPlan) return step;

  const original = header["runbook"] as RawLine | null | undefined;
  if (!original || original["form"] !== undefined) return step;

  const lastEdit = entries.slice(0, entries.indexOf(step)).findLast(({ kind }) => kind === "runbook-edited");
  const { text } = (lastEdit?.["runbook"] ?? original) as { text: string };
  const lines = text.split(/\r?\n/).slice(Number(line) - 1);

  const isVerbatim = typeof command === "string" && beginsWithCommand(lines, command);
  return { ...step, written: isVerbatim ? command : firstCommandOf(lines) };
}

function beginsWithCommand(lines: readonly string[], command: string): boolean {
  const inOneLine = (text: string): string => text.replaceAll(/\s+/g, " ");

  const lineCount = command.split("\n").length;
  return inOneLine(lines.slice(0, lineCount).join("\n")).includes(inOneLine(command));
}

/** The first line with its continuation lines, without its indentation. It may be the fence that opens a block. */
function firstCommandOf(lines: readonly string[]): string {
  const lastIndex = lines.findIndex((line) => !/(?:\\|\||&&)$|^\s*```\w/.test(line));
  const command = lastIndex < 0 ? lines : lines.slice(0, lastIndex + 1);

  const indentation = /^\s*/.exec(command[0] ?? "")?.[0] ?? "";
  return command.map((line) => (line.startsWith(indentation) ? line.slice(indentation.length) : line)).join("\n");
}

/** Oldest first. Append to this list, and never change an upgrade that has been released. */
const UPGRADES: readonly Upgrade[] = [
  FIXED_RATES,
  COUNTED_WRITES,
  PLAN_TO_SPEC,
  WITHOUT_INTERRUPT,
  ONE_RULE,
  WITHOUT_WAIVERS,
  OMITTED_FIELDS,
];

/** The schema version that this Drillbook writes. */
export const LEDGER_SCHEMA_VERSION: number = OLDEST_SCHEMA_VERSION + UPGRADES.length;

/** Applies the upgrades that are newer than the ledger. @throws if a line lacks what an upgrade needs. */
export function upgradeLedger(ledger: RawLedger, upgrades: readonly Upgrade[] = UPGRADES): RawLedger {
  let { entries, header } = ledger;
  let schemaVersion = Number(header["schemaVersion"]);

  for (const upgrade of upgrades.slice(schemaVersion - OLDEST_SCHEMA_VERSION)) {
    const oldEntries = entries.filter((entry) => entry !== undefined);
    if (upgrade.entry) entries = entries.map((entry) => entry && upgrade.entry?.(entry, header, oldEntries));
    if (upgrade.header) header = upgrade.header(header, oldEntries);
    schemaVersion++;
  }

  return { header: { ...header, schemaVersion }, entries };
}
