/** Terminal input and output. */
import { printableLines } from "../core/index.ts";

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

/** Whether colour may be used on this stream (https://no-color.org). */
export function wantsColor(stream: OutputStream, environment: Terminal["environment"]): boolean {
  return stream.isTTY === true && environment["TERM"] !== "dumb" && (environment["NO_COLOR"] ?? "") === "";
}

/** Resolves once the text is flushed. Ignores a closed pipe. */
export function writeText(stream: OutputStream, text: string): Promise<void> {
  return new Promise((resolve) => void stream.write(text, () => resolve()));
}

export function printError({ stderr }: Terminal, message: string): void {
  stderr.write(`drillbook: ${printableLines(message)}\n`);
}

/** Cuts text to `width` characters, the last of which is then an ellipsis. */
export function truncate(text: string, width: number): string {
  return text.length <= width ? text : `${text.slice(0, Math.max(0, width - 1)).toWellFormed()}…`;
}
