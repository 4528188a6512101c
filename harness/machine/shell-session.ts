/** A persistent bash session that runs blocks of commands with timeouts. See shell-driver.ts for their exit status. */
import { randomBytes } from "node:crypto";
import { addAbortListener } from "node:events";
import type { Readable, Writable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { DrillError } from "../core/index.ts";
import { MARKER_DELIMITER } from "./shell-driver.ts";
import type { RunBlockOptions, BlockResult, ShellSession } from "./substrate.ts";

/** A connection to a bash process running `SHELL_DRIVER`. */
export interface ShellConnection {
  /** The standard input of bash. */
  readonly requests: Writable;
  /** Combined stdout and stderr. */
  readonly output: Readable;
  /** Resolves when bash exits. Background jobs may keep running. */
  readonly ended: Promise<void>;
  /** Kills bash and everything in its process group, at once. Does nothing when they are gone. */
  kill(): void;
}

/** The most output that is kept from background processes between two blocks. The next block's output includes it. */
const BACKGROUND_OUTPUT_LIMIT_BYTES = 64 * 1024;
/** How long to wait for bash's last output. A background process may keep the pipe open forever. */
const LAST_OUTPUT_TIMEOUT_MS = 200;
/** How long bash may take to end after it was killed, or after its input was closed (an EXIT trap may run). */
const EXIT_TIMEOUT_MS = 1_000;

type OutputSink = (chunk: Buffer) => void;

/** Wraps a newly started bash process in a session. */
export function shellSession(connection: ShellConnection): ShellSession {
  const backgroundOutput = backgroundOutputBuffer();
  let sink: OutputSink = backgroundOutput.keep;
  let hasEnded = false;
  let isBusy = false;
  const shellExit = connection.ended.then(() => {
    hasEnded = true;
  });
  const outputClosed = new Promise<void>((resolve) => connection.output.once("close", resolve));
  connection.requests.on("error", () => {}); // Writes fail once bash has exited, which `shellExit` reports.
  connection.output.on("error", () => {});
  connection.output.on("data", (chunk: Buffer) => sink(chunk));

  /** Kills bash and drains its output. */
  const killShell = async (): Promise<void> => {
    connection.kill();
    await Promise.race([shellExit, delay(EXIT_TIMEOUT_MS, undefined, { ref: false })]);
    hasEnded = true;
    await Promise.race([outputClosed, delay(LAST_OUTPUT_TIMEOUT_MS, undefined, { ref: false })]);
  };

  const runBlock = async (block: string, options: RunBlockOptions): Promise<BlockResult> => {
    const interruption = Promise.withResolvers<"deadline" | "abort">();
    const blockExitStatus = Promise.withResolvers<number>();
    using _deadline = setTimeout(() => interruption.resolve("deadline"), options.timeoutMs);
    using _abort = addAbortListener(options.signal, () => interruption.resolve("abort"));
    const token = randomBytes(16).toString("hex");
    const findEndMarker = endMarkerFinder(token);
    sink = (chunk) => {
      try {
        const { output, rest, status } = findEndMarker(chunk);
        if (output.length > 0) options.output(output);
        if (status === null) return;
        sink = backgroundOutput.keep;
        backgroundOutput.keep(rest);
        blockExitStatus.resolve(status);
      } catch (error) {
        sink = () => {};
        blockExitStatus.reject(error);
      }
    };
    try {
      const earlierOutput = backgroundOutput.take();
      if (earlierOutput.length > 0) options.output(earlierOutput);
      connection.requests.write(`${block}\0${token}\0`);
      const outcome = await Promise.race([blockExitStatus.promise, interruption.promise, shellExit]);
      if (typeof outcome === "number") return { status: "ran", exitCode: outcome };
      if (outcome !== undefined) {
        await killShell();
        if (outcome === "abort") options.signal.throwIfAborted();
        return { status: "timed-out", exitCode: null };
      }
      await Promise.race([outputClosed, delay(LAST_OUTPUT_TIMEOUT_MS, undefined, { ref: false })]);
      return { status: "session-ended", exitCode: null };
    } catch (error) {
      await killShell();
      throw error;
    } finally {
      sink = backgroundOutput.keep;
      isBusy = false;
    }
  };

  return {
    run: async (block, options) => {
      options.signal.throwIfAborted();
      if (isBusy) throw new DrillError("harness", "shell", "the shell is still running another block");
      if (block.includes("\0")) throw new DrillError("harness", "shell", "a block must not contain a NUL character");
      if (hasEnded) return { status: "session-ended", exitCode: null };
      isBusy = true;
      return runBlock(block, options);
    },
    [Symbol.asyncDispose]: async () => {
      // Close stdin, as in a logout: bash exits, and its background jobs keep running.
      connection.requests.end();
      await Promise.race([shellExit, delay(EXIT_TIMEOUT_MS, undefined, { ref: false })]);
      if (!hasEnded) await killShell();
      connection.output.destroy();
    },
  };
}

/** Buffers what background processes print between two blocks. Output beyond the size limit is dropped. */
function backgroundOutputBuffer(): { readonly keep: OutputSink; readonly take: () => Buffer } {
  let parts: Buffer[] = [];
  let bytes = 0;
  let droppedBytes = 0;
  return {
    keep: (chunk) => {
      const part = chunk.subarray(0, BACKGROUND_OUTPUT_LIMIT_BYTES - bytes);
      droppedBytes += chunk.length - part.length;
      bytes += part.length;
      if (part.length > 0) parts.push(Buffer.from(part));
    },
    take: () => {
      if (droppedBytes > 0)
        parts.push(Buffer.from(`\n[${droppedBytes} bytes printed between two blocks are left out]\n`));
      const output = Buffer.concat(parts);
      parts = [];
      bytes = droppedBytes = 0;
      return output;
    },
  };
}

/** A chunk of shell output, split at the marker that the shell prints when a block of commands ends. */
interface MarkedOutput {
  /** Output that certainly comes before the marker that ends the block of commands. */
  readonly output: Buffer;
  /** The block's exit status once the whole marker has arrived, and null until then. */
  readonly status: number | null;
  /** Output after the marker. Empty until the marker is found. */
  readonly rest: Buffer;
}

/** An end marker ends with the exit status. These match a complete status, and one cut off at the end of a chunk. */
const EXIT_STATUS_PATTERN = new RegExp(`^(\\d{1,3})${String.fromCharCode(MARKER_DELIMITER)}`);
const PARTIAL_EXIT_STATUS_PATTERN = /^\d{0,3}$/;
const MAX_EXIT_STATUS_BYTES = 4;

/** Finds a block's end marker in chunked output. Buffers only a possible marker prefix, so memory stays constant. */
export function endMarkerFinder(token: string): (chunk: Buffer) => MarkedOutput {
  const markerPrefix = Buffer.concat([Buffer.of(MARKER_DELIMITER), Buffer.from(`${token} `)]);
  let heldBytes: Buffer = Buffer.alloc(0);
  return (chunk) => {
    const bytes = heldBytes.length === 0 ? chunk : Buffer.concat([heldBytes, chunk]);
    for (let start = bytes.indexOf(markerPrefix); start >= 0; start = bytes.indexOf(markerPrefix, start + 1)) {
      const statusOffset = start + markerPrefix.length;
      const statusText = bytes.toString("latin1", statusOffset, statusOffset + MAX_EXIT_STATUS_BYTES);
      const status = EXIT_STATUS_PATTERN.exec(statusText)?.[1];
      if (status !== undefined) {
        heldBytes = Buffer.alloc(0);
        const rest = bytes.subarray(statusOffset + status.length + 1);
        return { output: bytes.subarray(0, start), status: Number(status), rest };
      }
      if (PARTIAL_EXIT_STATUS_PATTERN.test(statusText)) return holdBackFrom(start);
    }
    // Hold back the end of the chunk if it could be the start of a marker.
    const cutByte = bytes.lastIndexOf(MARKER_DELIMITER);
    return holdBackFrom(cutByte >= 0 && markerPrefix.indexOf(bytes.subarray(cutByte)) === 0 ? cutByte : bytes.length);

    function holdBackFrom(offset: number): MarkedOutput {
      heldBytes = bytes.subarray(offset);
      return { output: bytes.subarray(0, offset), status: null, rest: Buffer.alloc(0) };
    }
  };
}
