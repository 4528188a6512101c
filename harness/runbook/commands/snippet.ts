import type { RunbookPart } from "../../ledger/index.ts";
import type { ProgramCall } from "./list-calls.ts";

/** Shell code that runs as one: a command of a Markdown runbook, a script, or a playbook's task. */
export interface Snippet {
  readonly file: string;
  readonly part: RunbookPart;
  readonly form: "markdown" | "code";
  /** Its machine or role, as the drill names it. Undefined if only a run can tell. */
  readonly machine: string | undefined;
  /** Set if it is typed into a container's shell, whose programs are not known. */
  readonly isInContainer?: boolean;
  /** Set for Drillbook's own snapshot, which brings its program along. */
  readonly isSnapshot?: boolean;
  /** Set if it may not run, or if its failure does not stop the runbook. */
  readonly mayFail?: boolean;
  /** Set if it does more than its calls show, as a function does. */
  readonly isOpaque?: boolean;
  /** Whether the drill copies a file to this path, which starts in the working directory. In Markdown, it may be absolute. */
  readonly hasFile?: ((path: string) => boolean) | undefined;
  /** The files beside it that it may source. Their calls are in an earlier snippet. */
  readonly parts?: readonly string[];
  readonly text: string;
  readonly calls: readonly ProgramCall[];
}
