/** Validated on reading, because a crash can corrupt the file. */
import { z } from "zod";
import type { ProcessIdentity } from "./labelled-processes.ts";

export interface RunEntry {
  readonly runId: string;
  readonly machine: string;
  /** The supervisor process. */
  readonly front: ProcessIdentity;
  /** Null if the worker exited before registration. */
  readonly worker: ProcessIdentity | null;
  readonly kept: boolean;
  /** Null without Docker. `host` is as in DOCKER_HOST. */
  readonly engine: { readonly host: string | null } | null;
}

const identitySchema: z.ZodType<ProcessIdentity> = z.object({ pid: z.int().positive(), startTime: z.string() });
const entrySchema: z.ZodType<RunEntry> = z.object({
  runId: z.string(),
  machine: z.string(),
  front: identitySchema,
  worker: identitySchema.nullable(),
  kept: z.boolean(),
  engine: z.object({ host: z.string().nullable() }).nullable(),
});

export function parseRunEntry(text: string): RunEntry | null {
  try {
    return entrySchema.safeParse(JSON.parse(text)).data ?? null;
  } catch {
    return null; // not JSON
  }
}
