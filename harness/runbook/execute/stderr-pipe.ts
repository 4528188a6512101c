/** Carries a shell's stderr apart from its stdout, for a run that may store only the first. */
import { randomBytes } from "node:crypto";
import { constants, openSync } from "node:fs";
import { Socket } from "node:net";
import { setImmediate } from "node:timers/promises";
import type { MachineDriver } from "../../sandbox/machine/index.ts";

/** A FIFO on a machine. Dispose it once a shell has opened it. It is then read until its last writer has ended. */
export interface StderrPipe extends AsyncDisposable {
  readonly path: string;
}

export async function openStderrPipe({ disk }: MachineDriver, onData: (chunk: Buffer) => void): Promise<StderrPipe> {
  const path = `/root/.drillbook-stderr-${randomBytes(4).toString("hex")}`;
  const pipe = await disk.makePipe(path);

  // The reader outlives the step, because a daemon that the step has started would die of SIGPIPE without it.
  const fd = openSync(`/proc/self/fd/${pipe.fd}`, constants.O_RDONLY | constants.O_NONBLOCK);
  const reader = new Socket({ fd, readable: true, writable: false }).unref();
  reader.on("data", onData).on("error", () => {});

  return { path, [Symbol.asyncDispose]: async () => pipe[Symbol.asyncDispose]() };
}

/** Call it after a command has ended. Its stderr is in the pipe by then, and the event loop's next poll reads it. */
export async function awaitLastStderr(): Promise<void> {
  await setImmediate();
  await setImmediate();
}
