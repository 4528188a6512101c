/** Reads the text files that users write. All of them are UTF-8. */
import { readFileSync, statSync } from "node:fs";
import { codeOf, DrillError } from "./error.ts";
import { badInput } from "./input.ts";
import { LIMITS } from "./limits.ts";

/** The character that some editors put at the start of a UTF-8 file. */
export const BYTE_ORDER_MARK = "\ufeff";

/**
 * Decodes a user's file, and removes its byte order mark.
 * @param name the file's name in messages.
 * @param options `keepsMark` is for a file whose own program takes the byte order mark for text, as bash does.
 * @throws DrillError `usage` unless it is UTF-8 text.
 */
export function decodeText(bytes: Uint8Array, name: string, options: { readonly keepsMark?: boolean } = {}): string {
  let text: string;
  try {
    text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: options.keepsMark ?? false }).decode(bytes);
  } catch {
    throw badInput(`${name} is not UTF-8 text. Save it as UTF-8.`);
  }

  const nulIndex = text.indexOf("\0");
  if (nulIndex >= 0) {
    const line = lineNumberAt(text, nulIndex);
    throw badInput(`${name}:${line}: The line has a NUL character. Remove it, or save the file as UTF-8.`);
  }
  return text;
}

/**
 * Reads a file that the user wrote, such as a runbook.
 * @param name the file's name in messages.
 * @throws DrillError `usage` unless it is a regular file with UTF-8 text, within `LIMITS.textBytes`.
 */
export function readTextFile(path: string, name: string = path): string {
  return decodeText(readRegularFile(path, name, LIMITS.textBytes), name);
}

/**
 * Reads a user's text file that a platform passes on to the machines, such as a manifest or a certificate.
 * @throws DrillError `usage` unless it is a regular file with UTF-8 text, within the limit on its size.
 */
export function readDataFile(path: string): string {
  return decodeText(readRegularFile(path, path, LIMITS.dataBytes), path);
}

/** Like `readTextFile`, but also throws if the script was saved in a way that Linux cannot run. */
export function readScriptFile(path: string, name: string): string {
  const text = decodeText(readRegularFile(path, name, LIMITS.textBytes), name, { keepsMark: true });
  refuseUnrunnableScript(text, name);
  return text;
}

/** @throws DrillError `usage` if a script has a byte order mark, or other line endings than LF. */
export function refuseUnrunnableScript(text: string, name: string): void {
  if (text.startsWith(BYTE_ORDER_MARK)) {
    const problem = "The script starts with a byte order mark (BOM), which bash takes for part of a command";
    throw badInput(`${name}:1: ${problem}. Save it as UTF-8 without a BOM.`);
  }

  // Within a line, a carriage return may be deliberate, as in a sed pattern.
  const returnIndex = text.search(text.includes("\n") ? /\r\n/ : /\r/);
  if (returnIndex >= 0) {
    const problem = "The line ends in a carriage return (CRLF), which bash takes for part of the command";
    throw badInput(`${name}:${lineNumberAt(text, returnIndex)}: ${problem}. Save the script with LF line endings.`);
  }
}

/** The number of the line that has this offset. The first line is 1. */
export function lineNumberAt(text: string, offset: number): number {
  return text.slice(0, offset).split("\n").length;
}

/** Never opens a FIFO or a device, which could block forever. */
function readRegularFile(path: string, name: string, maxBytes: number): Uint8Array {
  try {
    const stats = statSync(path);
    if (stats.isDirectory()) throw badInput(`${name} is a folder. Name a file in it.`);
    if (!stats.isFile()) throw badInput(`${name} is not a regular file. Save its text in one.`);
    if (stats.size > maxBytes) throw badInput(`${name} has more than ${maxBytes / 1e6} MB. Split it.`);

    return readFileSync(path);
  } catch (error) {
    if (error instanceof DrillError) throw error;
    throw badInput(`${name} cannot be read (${codeOf(error)}). Check its path and its permissions.`);
  }
}
