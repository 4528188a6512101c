/** Records a node's processes in the ledger and stores their logs. */
import { closeSync, createReadStream, mkdirSync, openSync, writeSync } from "node:fs";
import { mkdir, open, readdir, stat } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import {
  codeOf,
  DrillError,
  messageOf,
  streamRedactor,
  type RunContext,
  type SecretFinder,
} from "../../../core/index.ts";
import type { Actor, ProcessEntry, Recorder } from "../../../ledger/index.ts";
import type { StartListener } from "./process-start.ts";

/** One running process of a node, whether systemd, Docker or the kubelet started it. */
export interface TrackedProcess {
  readonly name: string;
  readonly pid: number;
  /** Resolves when the process's exit is recorded. */
  readonly exited: Promise<void>;
  /** Who last sent the process a signal other than SIGSTOP or SIGCONT. */
  killedBy(): Actor | null;
  record(event: ProcessEntry["event"], details: Pick<ProcessEntry, "actor"> & Partial<ProcessEntry>): void;
}

export function trackProcess({ node, recorder, run }: NodeContext, name: string, pid: number): TrackedProcess {
  const exit = Promise.withResolvers<void>();
  const defaults = { node, process: name, pid, command: null, variables: null, exitCode: null, signal: null };
  let killedBy: Actor | null = null;

  const record: TrackedProcess["record"] = (event, details) => {
    if (event === "signalled" && details.signal !== "SIGSTOP" && details.signal !== "SIGCONT") killedBy = details.actor;
    recorder.record({ kind: "process", atMs: run.clock.nowMs(), event, ...defaults, ...details });
    if (event === "exited") exit.resolve();
  };

  return { name, pid, exited: exit.promise, killedBy: () => killedBy, record };
}

export interface NodeContext {
  readonly node: string;
  readonly run: RunContext;
  readonly recorder: Recorder;
  readonly onStart?: StartListener | undefined;
}

/** Host path of a service's log, available even while the machine is off. */
export function serviceLogPath({ evidenceDir }: RunContext, node: string, service: string): string {
  return join(evidenceDir, "nodes", node, `${service}.log`);
}

/** Appends a `=== started` line to the service's log. Returns the open file, for a child process to append to. */
export function openLogWithStartLine(
  { node, run }: NodeContext,
  service: string,
  command?: readonly string[],
): Disposable & { fd: number } {
  const file = serviceLogPath(run, node, service);
  mkdirSync(dirname(file), { recursive: true });
  const fd = openSync(file, "a", 0o600);

  const commandText = command === undefined ? "" : `: ${JSON.stringify(command)}`;
  writeSync(fd, `=== started at ${run.clock.nowMs().toFixed(3)} ms${commandText}\n`);
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}

/** The time in a line of `openLogWithStartLine`, on the run's clock. Undefined for any other line. */
export function timeOfStartLine(line: string): number | undefined {
  const [, atMs] = /^=== started at ([\d.]+) ms/.exec(line) ?? [];
  return atMs === undefined ? undefined : Number(atMs);
}

/** The limit for one read, which bounds memory use when a process floods its log. */
const MAX_READ_BYTES = 1024 * 1024;

/** Reads a log from a byte offset. Returns at most 1 MiB, and nothing if the file does not exist yet. */
export async function readLogFrom(file: string, fromByte: number): Promise<Uint8Array> {
  try {
    const { size } = await stat(file);
    if (size <= fromByte) return new Uint8Array();

    await using log = await open(file, "r");
    // Allocate only what is needed. A 1 MiB buffer per poll would cause frequent garbage collections.
    const buffer = new Uint8Array(Math.min(MAX_READ_BYTES, size - fromByte));
    const { bytesRead } = await log.read(buffer, 0, buffer.length, fromByte);
    return buffer.subarray(0, bytesRead);
  } catch (error) {
    if (codeOf(error) === "ENOENT") return new Uint8Array();
    throw error;
  }
}

/**
 * Copies the files below `sourceDir` without their secrets. No unredacted byte is ever written below `targetDir`.
 * @throws DrillError `environment` if a file cannot be copied.
 */
export async function copyRedacted(sourceDir: string, targetDir: string, secretFinder: SecretFinder): Promise<void> {
  const entries = await readdir(sourceDir, { withFileTypes: true, recursive: true }).catch((error: unknown) => {
    if (codeOf(error) === "ENOENT") return [];
    throw error;
  });

  for (const file of entries.filter((entry) => entry.isFile())) {
    const source = join(file.parentPath, file.name);
    const target = join(targetDir, relative(sourceDir, source));

    await copyFileRedacted(source, target, secretFinder).catch((cause: unknown) => {
      throw new DrillError("environment", "save logs", `${target} cannot be written: ${messageOf(cause)}`, { cause });
    });
  }
}

async function copyFileRedacted(source: string, target: string, secretFinder: SecretFinder): Promise<void> {
  const { mode } = await stat(source);
  await mkdir(dirname(target), { recursive: true });
  await using output = await open(target, "w", mode);

  const redactor = streamRedactor(secretFinder);
  for await (const chunk of createReadStream(source)) await output.appendFile(redactor.write(chunk as Buffer));
  await output.appendFile(redactor.end());
}
