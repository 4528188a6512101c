/** Reads a machine's journal from the host. */
import { utimesSync } from "node:fs";
import { constants } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { exec, spawnProgram, tryOr, type SpawnedProgram } from "../../../core/index.ts";
import { resolve, type Root } from "../disk/resolve.ts";

/** How one run of a service ended, according to systemd's journal. */
export interface ServiceExit {
  /** When systemd was asked to stop the service, if it was. */
  readonly stoppingAtUnixMs: number | undefined;
  /** Whether systemd will restart the service because of the unit's `Restart=`. */
  readonly willRestart: boolean;
  /** The exit code. Null after a clean exit or a signal. */
  readonly exitCode: number | null;
  /** The terminating signal, e.g. `SIGKILL`. */
  readonly signal: string | null;
}

/** Message ids from systemd's sd-messages.h. */
const UNIT_STOPPING_ID = "de5b426a63be47a7b6ac3eaac82e2f6f";
/** The message for a process exit. systemd does not log it for a clean exit. */
const PROCESS_EXITED_ID = "98e322203f7a4ed290d09fe03c09fe15";
const UNIT_SUCCEEDED_ID = "7ad2d189f7e94e70a38c781354912448";
const RESTART_SCHEDULED_ID = "5eb03494b6584870a536b337290809b3";

interface JournalMessage {
  readonly MESSAGE_ID: string;
  /** Unix microseconds. */
  readonly __REALTIME_TIMESTAMP: string;
  readonly EXIT_CODE?: string;
  /** The exit code, or the number of the signal. */
  readonly EXIT_STATUS?: string;
}

const JOURNAL_TIMEOUT_MS = 1000;
const JOURNAL_POLL_MS = 20;

/**
 * Waits for systemd to log a process's exit. Null if the machine is off or the journal is gone.
 * @param invocation the process's `INVOCATION_ID`.
 */
export async function awaitServiceExit(root: Root, invocation: string): Promise<ServiceExit | null> {
  const deadlineMs = performance.now() + JOURNAL_TIMEOUT_MS;

  while (performance.now() < deadlineMs) {
    const exit = await readServiceExit(root, invocation);
    if (exit !== null) return exit;
    await delay(JOURNAL_POLL_MS);
  }

  return null;
}

export async function readServiceExit(root: Root, invocation: string): Promise<ServiceExit | null> {
  const fields = "--output-fields=MESSAGE_ID,EXIT_CODE,EXIT_STATUS";
  const stdout = await readJournal(root, "--output=json", fields, `INVOCATION_ID=${invocation}`).catch(() => "");
  const lines = stdout.split("\n").filter((line) => line !== "");
  const messages = lines.map((line) => JSON.parse(line) as JournalMessage);

  const hasMessage = (id: string): boolean => messages.some(({ MESSAGE_ID }) => MESSAGE_ID === id);
  if (!hasMessage(PROCESS_EXITED_ID) && !hasMessage(UNIT_SUCCEEDED_ID)) return null;

  const { EXIT_CODE, EXIT_STATUS = "" } = messages.find(({ MESSAGE_ID }) => MESSAGE_ID === PROCESS_EXITED_ID) ?? {};
  const stopping = messages.find(({ MESSAGE_ID }) => MESSAGE_ID === UNIT_STOPPING_ID);
  return {
    stoppingAtUnixMs: stopping && Number(stopping["__REALTIME_TIMESTAMP"]) / 1000,
    willRestart: hasMessage(RESTART_SCHEDULED_ID),
    exitCode: EXIT_CODE === "exited" ? Number(EXIT_STATUS) : null,
    signal: EXIT_CODE === "killed" || EXIT_CODE === "dumped" ? signalName(Number(EXIT_STATUS)) : null,
  };
}

function signalName(signalNumber: number): string | null {
  const [name] = Object.entries(constants.signals).find(([, number]) => number === signalNumber) ?? [];
  return name ?? null;
}

/** Distinguishes reboot from poweroff by the last target that systemd reached. */
export async function rebootRequested(root: Root): Promise<boolean> {
  const journalFilter = ["UNIT=reboot.target", "+", "UNIT=poweroff.target", "+", "UNIT=halt.target"];
  return (await readJournal(root, "--output=cat", "--lines=1", ...journalFilter)).includes("reboot.target");
}

/** journalctl starts in the journal's folder, so that it does not resolve the way there itself. */
const DIRECTORY_FLAG = "--directory=/proc/self/cwd";
const JOURNAL_FOLDER = "/var/log/journal";

async function readJournal(root: Root, ...args: readonly string[]): Promise<string> {
  using folder = resolve(root, JOURNAL_FOLDER);
  return await exec("journalctl", [DIRECTORY_FLAG, "--quiet", ...args], { cwd: folder.handle });
}

/** Prints the journal as it grows, or appends it to a file. Undefined if the machine has lost its journal. */
export async function followJournal(
  root: Root,
  args: readonly string[],
  outputFile?: string,
): Promise<SpawnedProgram | undefined> {
  using folder = tryOr(() => resolve(root, JOURNAL_FOLDER), undefined);
  if (folder?.stats.isDirectory() !== true) return undefined;

  // Without --merge, newer versions follow only the boot that the journal has last seen.
  const command = ["journalctl", DIRECTORY_FLAG, "--follow", "--merge", ...args];
  const follower = await spawnProgram(command, { cwd: folder.handle, ...(outputFile !== undefined && { outputFile }) });
  follower.stderr.resume();
  return follower;
}

/** Makes the followers read now. journald tells them of new lines about 250 ms late (journal-file.c). */
export function wakeFollowers(root: Root): void {
  using folder = tryOr(() => resolve(root, JOURNAL_FOLDER), undefined);
  if (folder === undefined) return;

  // They watch this folder with inotify, and read after any event, even if the times stay the same.
  tryOr(() => utimesSync(folder.handle, folder.stats.atime, folder.stats.mtime), undefined);
}
