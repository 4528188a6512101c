/**
 * Reads units' starts and stops, and the kubelet's errors. The journal has their times, so one read at the end is
 * enough.
 */
import { mkdir, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { commandFromFile, redact, runTimeOf, tryOr } from "../../../core/index.ts";
import type { EntryOf } from "../../../ledger/index.ts";
import { isSystemService, serviceLogPath } from "../../../sandbox/machine/index.ts";
import type { Span } from "../../../analysis/measure/index.ts";
import type { ClusterNode, LogWarning } from "../../../sandbox/store/index.ts";
import type { WatchContext } from "../context.ts";
import type { ProblemRecorder } from "./problem-recorder.ts";

type UnitChange = EntryOf<"unit-change">;
type ReadChange = Omit<UnitChange, "atMs" | "kind" | "node">;

const SCRIPT = new URL("read-journal.sh", import.meta.url);

/** From systemd's sd-messages.h. */
const STARTING = "7d4958e842da4a758f6c1cdc7b36dcc5";
const STARTED = "39f53479d3a045ac8e11786248231fbf";
const STOPPED = "9d1aaa27d60140bd96365438aad20286";
const SUCCEEDED = "7ad2d189f7e94e70a38c781354912448";
const FAILED = "d9b373ed55a64feb8242e02dbe79a49c";
const RESTART_SCHEDULED = "5eb03494b6584870a536b337290809b3";

/** What systemd says at a reload, a re-execution and a boot (src/core/main.c). These messages have no id. */
const LOADS_UNITS = /^(?:Reloading\.|Reexecuting\.|systemd \S+ running in system mode)/;

const KLOG_WARNING = /^[WEF]\d{4} /;

const EVENT_BY_MESSAGE_ID: Readonly<Record<string, UnitChange["event"]>> = {
  [STARTED]: "started",
  [STOPPED]: "stopped",
  [FAILED]: "failed",
};
/** Of a unit in a crash loop, this many of the first changes are kept, and as many of the last. */
const KEPT_CHANGES = 8;

interface JournalMessage {
  readonly __REALTIME_TIMESTAMP: string;
  readonly MESSAGE_ID?: string;
  readonly UNIT?: string;
  readonly MESSAGE?: string;
}

interface UnitMessage {
  readonly atMs: number;
  readonly unit: string;
  readonly messageId: string;
}

interface JournalOptions {
  readonly sinceMs: number;
  /** Read these units besides all services, sockets and timers. Other kinds, such as mounts, change with every pod. */
  readonly comparedUnits: ReadonlySet<string>;
  /** Receives the kubelet's errors. */
  readonly problems: ProblemRecorder;
}

/** @throws if the journal cannot be read. */
export async function recordJournal(
  { ledger, run }: WatchContext,
  node: ClusterNode,
  { comparedUnits, problems, sinceMs }: JournalOptions,
): Promise<void> {
  const script = commandFromFile(SCRIPT);
  const output = await node.run(script, { timeout: "20s" });
  const unitMessages: UnitMessage[] = [];
  const loadedAtMs: number[] = [];
  const kubeletLines: string[] = [];

  for (const line of output.match(/^\{.*/gm) ?? []) {
    const {
      __REALTIME_TIMESTAMP: unixUs,
      MESSAGE = "",
      MESSAGE_ID = "",
      UNIT = "",
    } = JSON.parse(line) as JournalMessage;
    const atMs = runTimeOf(run.clock, Number(unixUs) / 1000);

    if (isOwnUnit(UNIT) || comparedUnits.has(UNIT)) unitMessages.push({ atMs, unit: UNIT, messageId: MESSAGE_ID });
    if (LOADS_UNITS.test(MESSAGE) && atMs >= sinceMs) loadedAtMs.push(atMs);

    const warning = kubeletWarningIn(MESSAGE, node.name);
    if (warning !== undefined) problems.add(warning, { atMs, node: node.name, source: "kubelet" });
    if (KLOG_WARNING.test(MESSAGE)) kubeletLines.push(`${new Date(Number(unixUs) / 1000).toISOString()} ${MESSAGE}\n`);
  }

  if (kubeletLines.length > 0) await saveLog(serviceLogPath(run, node.name, "kubelet-warnings"), kubeletLines);

  for (const messages of Map.groupBy(unitMessages, ({ unit }) => unit).values()) {
    const unitChanges = [...changesIn(messages)].filter(({ changedAtMs }) => changedAtMs >= sinceMs);

    for (const change of shortenCrashLoop(unitChanges)) {
      ledger.record({ kind: "unit-change", atMs: run.clock.nowMs(), node: node.name, ...change });
    }
  }

  const atMs = run.clock.nowMs();
  ledger.record({ kind: "units-loaded", atMs, node: node.name, loadedAtMs });

  for (const span of timerRunsIn(unitMessages, atMs).filter(({ untilMs }) => untilMs >= sinceMs)) {
    ledger.record({ kind: "background-job", atMs, node: node.name, startedBy: "timer", ...span });
  }
}

async function saveLog(file: string, lines: readonly string[]): Promise<void> {
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, redact(lines.join("")), { mode: 0o600 });
}

/** Keeps every stop that somebody asked for, because the judge needs to know whether a step restarted the unit. */
function shortenCrashLoop(changes: readonly ReadChange[]): readonly ReadChange[] {
  const isNearAnEnd = (index: number): boolean => index < KEPT_CHANGES || index >= changes.length - KEPT_CHANGES;
  return changes.filter(({ event, isAutomatic }, index) => isNearAnEnd(index) || (event === "stopped" && !isAutomatic));
}

/** Reads one unit's starts, stops and failures, and marks those of automatic restarts. */
function* changesIn(messages: readonly UnitMessage[]): Generator<ReadChange> {
  let isAutomatic = false;

  for (const [index, { atMs, messageId, unit }] of messages.entries()) {
    // Older versions of systemd log a stop at the beginning of a restart.
    if (messageId === STOPPED) isAutomatic = messages[index - 1]?.messageId === RESTART_SCHEDULED;
    if (messageId === RESTART_SCHEDULED) isAutomatic = true;

    // `umount` ends a mount without asking systemd, which then logs no stop. So does a timer that has elapsed.
    const hasEndedUnasked = messageId === SUCCEEDED && messages[index + 1]?.messageId !== STOPPED;
    const isUnmounted = hasEndedUnasked && unit.endsWith(".mount");
    const hasElapsed = hasEndedUnasked && unit.endsWith(".timer");
    if (hasElapsed) isAutomatic = true;

    const event = isUnmounted || hasElapsed ? "stopped" : EVENT_BY_MESSAGE_ID[messageId];
    if (event !== undefined) yield { changedAtMs: atMs, unit, event, ...(isAutomatic && { isAutomatic }) };

    if (messageId === FAILED || messageId === SUCCEEDED) isAutomatic = false;
  }
}

/** When the services ran that have a timer of their name. The journal does not say who has started one. */
function timerRunsIn(messages: readonly UnitMessage[], nowMs: number): readonly (Span & { readonly timer: string })[] {
  const messagesByUnit = Map.groupBy(messages, ({ unit }) => unit);
  const timers = [...messagesByUnit.keys()].filter((unit) => unit.endsWith(".timer"));

  return timers.flatMap((timer) => {
    const history = messagesByUnit.get(timer.replace(/timer$/, "service")) ?? [];
    const ends = history.filter(({ messageId }) => messageId === SUCCEEDED || messageId === FAILED);
    // A simple service has no message before its start, and a oneshot counts as started when it has finished.
    const firstMessageId = history.some(({ messageId }) => messageId === STARTING) ? STARTING : STARTED;

    return history
      .filter(({ messageId }) => messageId === firstMessageId)
      .map(({ atMs }) => ({ timer, fromMs: atMs, untilMs: ends.find((end) => end.atMs >= atMs)?.atMs ?? nowMs }));
  });
}

function isOwnUnit(unit: string): boolean {
  const [, name] = /^(.+)\.(?:service|socket|timer)$/.exec(unit) ?? [];
  return name !== undefined && !isSystemService(name);
}

/** The kubelet's source files that log why it exits, and why it ignores a manifest. */
const EXIT_SOURCE = "run.go";
const MANIFEST_SOURCES = new Set(["file.go", "file_linux.go", "config.go"]);
/** Those that log why a pod does not start. The rest mostly says that the API server is down. */
const POD_SOURCES = new Set(["pod_workers.go", "nestedpendingoperations.go"]);

/** Reads a line in klog's format, if it says why one of this node's static pods does not come up. */
export function kubeletWarningIn(line: string, node: string): LogWarning | undefined {
  const [, source = "", text = ""] = /^[WEF]\d{4} .*? (\w+\.go):\d+\] (.*)/.exec(line) ?? [];
  const isAboutStaticPod = POD_SOURCES.has(source) && text.includes(`-${node}`);
  if (!isAboutStaticPod && source !== EXIT_SOURCE && !MANIFEST_SOURCES.has(source)) return undefined;

  const level = source === EXIT_SOURCE ? "fatal" : "error";
  const [, message, error] = /^"(.*?)" err=("(?:[^"\\]|\\.)*")/.exec(text) ?? [];
  if (message !== undefined && error !== undefined) {
    return { level, message, error: tryOr(() => JSON.parse(error) as string, error) };
  }

  // A volume's error follows a long description of the retry.
  return { level, message: text.replace(/^Operation for .*? Error: /, ""), error: null };
}
