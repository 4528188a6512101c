/** The machines' logs, as far as the report shows them. No check reads these entries. */
import { z } from "zod";
import { atMs, taggedSchemas, text } from "./parts.ts";
import { marked, safe, setting } from "./privacy.ts";

/** From the least to the most severe. */
export const LOG_LEVELS = ["info", "warning", "error"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

const line = z.strictObject({
  /** The line was written between these times. They are equal if it has a timestamp. */
  fromMs: atMs,
  toMs: atMs,
  level: z.enum(LOG_LEVELS),
  /** Null if the run hides the user's data. */
  text: marked(text, "dispensable").nullable(),
});

export const LOG_ENTRIES = taggedSchemas("kind", { atMs })({
  /** Lines of `evidence/nodes/NODE/SERVICE.log`, recorded at the end of the run. Long lines are truncated. */
  "log-excerpt": { node: safe, service: setting, isComplete: z.boolean(), lines: z.array(line) },
});
