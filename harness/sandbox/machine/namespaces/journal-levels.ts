/**
 * Adds to a service's log the levels that only the journal has. Under systemd, etcd 3.4 sends the journal a bare
 * message, with its level and package as separate fields, so a fatal error would look like any other line.
 */
import { appendFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { z } from "zod";
import { tryOr, type SpawnedProgram } from "../../../core/index.ts";
import type { Root } from "../disk/resolve.ts";
import { followJournal } from "./journal.ts";

const ENTRY = z.object({ MESSAGE: z.string(), PACKAGE: z.string(), PRIORITY: z.enum(["2", "3", "4"]) });
const LETTER_BY_PRIORITY = { "2": "C", "3": "E", "4": "W" } as const;

/**
 * Appends each such warning or error to the file once more, with its level.
 * @param filter journalctl's arguments that select the service's entries.
 */
export async function followLevels(
  root: Root,
  filter: readonly string[],
  file: string,
): Promise<SpawnedProgram | undefined> {
  const format = ["--output=json", "--all", "--output-fields=MESSAGE,PACKAGE,PRIORITY"];
  const follower = await followJournal(root, [...filter, ...format, "--priority=warning", "_TRANSPORT=journal"]);
  if (follower === undefined) return undefined;

  createInterface(follower.stdout).on("line", (json) => {
    const line = lineWithLevel(json);
    // The run's folder may be gone when the last lines arrive.
    if (line !== undefined) tryOr(() => appendFileSync(file, `${line}\n`), undefined);
  });
  return follower;
}

/** Formats a journal entry as etcd's logger, capnslog, does for a terminal: `C | etcdmain: MESSAGE`. */
function lineWithLevel(json: string): string | undefined {
  const entry = tryOr(() => ENTRY.parse(JSON.parse(json)), undefined);
  return entry && `${LETTER_BY_PRIORITY[entry.PRIORITY]} | ${entry.PACKAGE}: ${entry.MESSAGE.trimEnd()}`;
}
