import { parse } from "yaml";
import { z } from "zod";

/** Matches a runbook's YAML front matter. Group 1 is the content. */
export const FRONT_MATTER: RegExp = /^\ufeff?---[ \t]*\r?\n([^]*?\n)??---[ \t]*(?:\r?\n|$)/;

const frontMatter = z.object({ changes: z.array(z.string()).default([]) }).nullable();

/** The server flags that a runbook declares it changes (`changes: [quota-backend-bytes]`). Null if the front matter is invalid. */
export function announcedChanges(runbook: string): readonly string[] | null {
  try {
    const { data, success } = frontMatter.safeParse(parse(FRONT_MATTER.exec(runbook)?.[1] ?? ""));
    return success ? (data?.changes ?? []).map((flag) => flag.replace(/^--/, "")) : null;
  } catch {
    return null; // no YAML
  }
}
