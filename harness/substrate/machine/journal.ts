/** Reads a machine's journal from the host, which also works while the machine is off. */
import { execFile, spawn, type ChildProcess } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";

/** How one service invocation ended. */
export interface Fate {
  /** Whether systemd was told to stop it. */
  readonly isStopped: boolean;
  /** Whether systemd will start it again by itself, as the unit's `Restart=` says. */
  readonly isRestarted: boolean;
  /** Null after a clean exit or a signal. */
  readonly exitCode: number | null;
  /** E.g. `SIGKILL`, when that ended it. */
  readonly signal: string | null;
}

/** Of systemd's sd-messages.h. */
const STOPPING = "de5b426a63be47a7b6ac3eaac82e2f6f";
/** Not logged for a clean exit. */
const PROCESS_EXITED = "98e322203f7a4ed290d09fe03c09fe15";
const SUCCEEDED = "7ad2d189f7e94e70a38c781354912448";
const RESTART_SCHEDULED = "5eb03494b6584870a536b337290809b3";

interface Message {
  readonly MESSAGE_ID: string;
  readonly EXIT_CODE?: string;
  /** The exit code, or the number of the signal. */
  readonly EXIT_STATUS?: string;
}

const TELLS_WITHIN_MS = 1000;
const ASK_EVERY_MS = 20;

/**
 * Waits for systemd to log a process's exit. Null if the machine is off or the journal is gone.
 * @param invocation the process's `INVOCATION_ID`.
 */
export async function fateOf(journal: string, invocation: string): Promise<Fate | null> {
  for (const untilMs = performance.now() + TELLS_WITHIN_MS; performance.now() < untilMs; await delay(ASK_EVERY_MS)) {
    const fate = await toldOf(journal, invocation);
    if (fate !== null) return fate;
  }
  return null;
}

async function toldOf(journal: string, invocation: string): Promise<Fate | null> {
  const fields = "--output-fields=MESSAGE_ID,EXIT_CODE,EXIT_STATUS";
  const asked = [`--directory=${journal}`, "--output=json", fields, "--quiet", `INVOCATION_ID=${invocation}`];
  const { stdout } = await promisify(execFile)("journalctl", asked).catch(() => ({ stdout: "" }));
  const messages = stdout.split("\n").flatMap((line) => (line === "" ? [] : [JSON.parse(line) as Message]));
  const has = (id: string): boolean => messages.some(({ MESSAGE_ID }) => MESSAGE_ID === id);
  if (!has(PROCESS_EXITED) && !has(SUCCEEDED)) return null;
  const { EXIT_CODE, EXIT_STATUS = "" } = messages.find(({ MESSAGE_ID }) => MESSAGE_ID === PROCESS_EXITED) ?? {};
  return {
    isStopped: has(STOPPING),
    isRestarted: has(RESTART_SCHEDULED),
    exitCode: EXIT_CODE === "exited" ? Number(EXIT_STATUS) : null,
    signal: EXIT_CODE === "killed" || EXIT_CODE === "dumped" ? nameOf(Number(EXIT_STATUS)) : null,
  };
}

/** Distinguishes reboot from poweroff by the last target that systemd reached. */
export async function wasToldToReboot(disk: string): Promise<boolean> {
  const last = [
    "--output=cat",
    "--quiet",
    "--lines=1",
    "UNIT=reboot.target",
    "+",
    "UNIT=poweroff.target",
    "+",
    "UNIT=halt.target",
  ];
  const { stdout } = await promisify(execFile)("journalctl", [`--directory=${journalOf(disk)}`, ...last]);
  return stdout.includes("reboot.target");
}

export function journalOf(disk: string): string {
  return join(disk, "var/log/journal");
}

function nameOf(signal: number): string | null {
  return Object.entries(constants.signals).find(([, number]) => number === signal)?.[0] ?? null;
}

/** Appends to a file what a service writes, as it comes. */
export function followJournal(journal: string, service: string, to: string): ChildProcess {
  const file = openSync(to, "a", 0o600);
  try {
    const how = ["--follow", "--lines=all", "--output=cat", `--unit=${service}.service`];
    return spawn("journalctl", [`--directory=${journal}`, ...how], { stdio: ["ignore", file, "ignore"] });
  } finally {
    closeSync(file);
  }
}
