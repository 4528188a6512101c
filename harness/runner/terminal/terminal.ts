/** Terminal input and output. */
import type { ReadStream, WriteStream } from "node:tty";
import { badInput, printableLines, redact } from "../../core/index.ts";

/** A command's streams and environment, replaceable in tests. */
export interface Terminal {
  readonly stdout: OutputStream;
  readonly stderr: OutputStream;
  readonly cwd: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** A writable stream, which may be a terminal. */
export type OutputStream = NodeJS.WritableStream & { readonly isTTY?: boolean; readonly columns?: number };

/** The terminal of this process. */
export function currentTerminal(): Terminal {
  return { stdout: process.stdout, stderr: process.stderr, cwd: process.cwd(), environment: process.env };
}

/** An interactive terminal. */
export type InteractiveTerminal = Terminal & { readonly stdin: ReadStream; readonly stdout: WriteStream };

/** @throws DrillError `usage` unless input and output are a terminal. */
export function requireInteractive(terminal: Terminal, feature: string): InteractiveTerminal {
  if (terminal.stdout.isTTY !== true || !process.stdin.isTTY) {
    throw badInput(
      `${feature} needs a terminal; nothing was started. Run it without pipes or redirection. If you use ssh or docker, pass -t.`,
    );
  }

  // A terminal that is closed fails every call, and the drill must still be cleaned up.
  process.stdin.on("error", () => {});
  return { ...terminal, stdin: process.stdin, stdout: process.stdout };
}

/** Whether colour may be used on this stream (https://no-color.org). */
export function wantsColor(stream: OutputStream, environment: Terminal["environment"]): boolean {
  return stream.isTTY === true && environment["TERM"] !== "dumb" && (environment["NO_COLOR"] ?? "") === "";
}

/** Resolves once the text is flushed. Ignores a closed pipe. */
export function writeText(stream: OutputStream, text: string): Promise<void> {
  return new Promise((resolve) => void stream.write(text, () => resolve()));
}

export function printError({ stderr }: Terminal, message: string): void {
  stderr.write(`drillbook: ${printableLines(redact(message))}\n`);
}

/** Cuts text to `width` characters, the last of which is then an ellipsis. */
export function truncate(text: string, width: number): string {
  return text.length <= width ? text : `${text.slice(0, Math.max(0, width - 1)).toWellFormed()}…`;
}
