/**
 * Captures a step's output, with secrets redacted. The beginning goes to an evidence file, and the end and the size go
 * to the ledger. Capturing never blocks the command, since that would distort the step's timing.
 */
import { createWriteStream, mkdirSync, type WriteStream } from "node:fs";
import { dirname, join } from "node:path";
import { finished } from "node:stream/promises";
import { messageOf, streamRedactor, type RunContext, type SecretFinder } from "../../core/index.ts";

/** The file size limit, so that a runaway loop cannot fill the disk. */
export const MAX_OUTPUT_BYTES = 10_000_000;

/** The maximum length of `StepEntry.outputTail`, in UTF-16 units. */
export const TAIL_CHARACTERS = 4_000;

/** How much of the output's end is buffered. Far more than TAIL_CHARACTERS, so that no secret is cut in two. */
const TAIL_BYTES = 64 * 1024;

/** A Go program that crashes prints the reason, the stack of each goroutine, and after a signal the registers. */
const GOROUTINE = /\ngoroutine \d+ .*\]:\n(?:.+\n\t.+\n)+/;
const REGISTERS = /\n(?:\w+ +0x[\da-f]+\n)+/;
const GO_STACKS = new RegExp(`(?:${GOROUTINE.source})+(?:${REGISTERS.source})?`, "g");

/** Collects the output of one step while the step runs. */
export interface StepOutput {
  readonly write: (chunk: Uint8Array) => void;
  /** Like `write`, for a chunk that is known to come from stderr. */
  readonly writeStderr: (chunk: Uint8Array) => void;
  /** Flushes and closes the file. Never throws: a write error is returned in the result's `error`. */
  close(): Promise<CapturedOutput>;
}

/** A summary of a finished step's output. */
export interface CapturedOutput {
  readonly bytes: number;
  readonly tail: string;
  readonly stderrTail: string;
  /** The number of secrets that were redacted. */
  readonly redactions: number;
  /** The write error, or null. Truncation at the size limit is not an error. */
  readonly error: string | null;
}

/** The file for a step's output. Private output lies in the work folder, of which the report gets no copy. */
export function stepOutputPath({ evidenceDir, hidesOutput, workDir }: RunContext, fileName: string): string {
  return join(hidesOutput ? workDir : evidenceDir, "steps", fileName);
}

/**
 * Creates the output file and its folder. Never throws. It does not wait for the event loop, because that wait would
 * count as recovery time, and the change log would have to scan the machines a second time before the step.
 */
export function openStepOutput(path: string, secrets: SecretFinder, maxBytes: number = MAX_OUTPUT_BYTES): StepOutput {
  let writeError: string | null = null;
  let file: WriteStream | null = null;
  const recordError = (error: unknown): void => {
    writeError ??= messageOf(error);
  };

  try {
    mkdirSync(dirname(path), { recursive: true });
    file = createWriteStream(path, { flags: "wx" });
    file.on("error", recordError);
  } catch (error) {
    recordError(error);
  }

  const redactor = streamRedactor(secrets);
  let bytes = 0;
  const outputEnd = new StreamEnd();
  const stderrEnd = new StreamEnd();

  const write = (chunk: Uint8Array): void => {
    const remainingBytes = maxBytes - bytes;
    bytes += chunk.byteLength;

    // Copy the chunk, since the caller may reuse its buffer before the write completes.
    const copy = Buffer.from(chunk);
    // Backpressure can be ignored, because `maxBytes` bounds the pending data.
    if (remainingBytes > 0 && writeError === null) file?.write(redactor.write(copy.subarray(0, remainingBytes)));
    outputEnd.append(copy);
  };

  return {
    write,
    writeStderr: (chunk) => {
      write(chunk);
      stderrEnd.append(Buffer.from(chunk));
    },
    close: async () => {
      const droppedBytes = bytes - maxBytes;
      if (file !== null && writeError === null) {
        const note = droppedBytes > 0 ? `\n[truncated: ${droppedBytes} more bytes were not saved]\n` : "";
        file.end(Buffer.concat([redactor.end(), Buffer.from(note)]));
        await finished(file).catch(recordError);
      }

      const tail = outputEnd.redacted(secrets);
      const isTailInFile = writeError === null && droppedBytes <= 0;
      return {
        bytes,
        tail: tail.text,
        stderrTail: stderrEnd.redacted(secrets).text,
        redactions: redactor.redactionCount() + (isTailInFile ? 0 : tail.secretCount),
        error: writeError,
      };
    },
  };
}

/** Buffers the last `TAIL_BYTES` of a stream. */
class StreamEnd {
  #chunks: Buffer[] = [];
  #bufferedBytes = 0;
  #streamBytes = 0;

  append(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#bufferedBytes += chunk.length;
    this.#streamBytes += chunk.length;

    // Trim the buffer only occasionally, because trimming copies it and some commands print one byte at a time.
    if (this.#bufferedBytes > 16 * TAIL_BYTES) this.#trim();
  }

  /** The last `TAIL_CHARACTERS`, without secrets and stack traces. */
  redacted(secrets: SecretFinder): { readonly text: string; readonly secretCount: number } {
    const rawTail = dropPartialPrivateKey(this.#trim().toString("latin1"), this.#streamBytes);
    const { secretCount, text } = secrets.redact(rawTail, "latin1");
    const tail = text.replaceAll(GO_STACKS, "[stack traces left out]\n");

    return { text: decodeTail(Buffer.from(tail, "latin1")), secretCount };
  }

  #trim(): Buffer {
    const tail = Buffer.concat(this.#chunks).subarray(-TAIL_BYTES);
    this.#chunks = [tail];
    this.#bufferedBytes = tail.length;
    return tail;
  }
}

/** Drops the rest of a private key whose BEGIN line is no longer in the buffer, since redaction would miss it. */
function dropPartialPrivateKey(tailText: string, bytes: number): string {
  if (tailText.length >= bytes) return tailText;

  const end = tailText.indexOf("-----END ");
  const begin = tailText.indexOf("-----BEGIN ");
  return end >= 0 && (begin < 0 || end < begin) ? tailText.slice(end) : tailText;
}

/** Decodes the tail of a UTF-8 buffer that may start mid-character. */
function decodeTail(bytes: Buffer): string {
  let start = 0;
  while (start < 3 && isContinuationByte(bytes[start] ?? 0)) start++;

  const text = bytes.subarray(start).toString("utf8").slice(-TAIL_CHARACTERS);
  // Drop a split surrogate pair.
  return /^[\uDC00-\uDFFF]/.test(text) ? text.slice(1) : text;
}

function isContinuationByte(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}
