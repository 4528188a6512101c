/** The entry about a site's installer, which runs once for all drills of a command. */
import { z } from "zod";
import { atMs, id, taggedSchemas, text, type Infer } from "./parts.ts";
import { authored, marked, safe } from "./privacy.ts";

const failedStep = z.strictObject({
  file: authored,
  line: id,
  /** The task's name, or the start of the command. */
  id: marked(text, "quoted"),
  command: marked(text, "quoted").exactOptional(),
  node: safe,
  status: z.enum(["ran", "timed-out", "session-ended"]),
  exitCode: z.int().nullable(),
  /** Set if the session ended because the machine shut down. */
  isCutOff: z.literal(true).exactOptional(),
  /** The end of its output. With `secretSources`, only that of stderr. */
  outputTail: text,
});

const failure = z.strictObject({
  /** Why there is no cluster to drill. The run's `run-error` repeats it. */
  message: text,
  /** The task or line at which the installer has stopped. Unset if it ran to its end. */
  step: failedStep.exactOptional(),
  /** What Drillbook refused the installer, or did not give it, each with the fix. */
  help: z.array(text),
});
/** Why a site's installer has left no cluster to drill. */
export type InstallFailure = Infer<typeof failure>;

export const INSTALL_ENTRIES = taggedSchemas("kind", { atMs })({
  /**
   * The site's installer has run. A drill on the installed machines begins with this entry, and none of `durationMs`
   * is on its clock. With a `failure`, no drill follows.
   */
  install: {
    /** The scripts and playbooks, in order. */
    files: z.array(authored),
    /** The image of the blank machines: its name in the site, and the SHA-256 of what they booted from. */
    image: z.strictObject({ name: authored, id: safe }),
    /** From the boot of the blank machines until their disks were saved. */
    durationMs: z.number().nonnegative(),
    /** The plays that matched no host. */
    skippedPlays: z.array(z.strictObject({ file: authored, line: id })),
    /** What the installer tried to reach in vain. If it went on, the machines may lack something. */
    blockedDestinations: z.array(marked(text, "quoted")),
    failure: failure.exactOptional(),
  },
});
