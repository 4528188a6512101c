/** Entries about what the sandbox has refused a machine. */
import { z } from "zod";
import { atMs, id, taggedSchemas, text } from "./parts.ts";
import { marked } from "./privacy.ts";

/** What all machines share with the host, and may not change. */
export const HOST_RESOURCES = ["clock", "swap", "modules", "disks"] as const;

export const REFUSAL_ENTRIES = taggedSchemas("kind", { atMs })({
  /** A machine, node or pod tried to reach something outside the drill. */
  "blocked-request": {
    /** `ADDRESS:PORT`, the address of a ping, or the name that was looked up. */
    destination: marked(text, "quoted"),
    /** Equal for equal destinations. The judge compares this, because the text may be filtered. */
    destinationId: id,
  },
  /** A process on a machine, node or pod made a system call that would have changed the host. */
  "refused-call": {
    resource: z.enum(HOST_RESOURCES),
    /** The process's command line. */
    command: marked(text, "quoted"),
    /** Equal for equal commands. The judge compares this, because the text may be filtered. */
    commandId: id,
  },
});
