/**
 * Code waits at a gate before each step, so that the change log can keep the steps apart: it reports the step, and
 * reads one line from the pipe `gate`.
 */
import type { Disk } from "../../../sandbox/machine/index.ts";
import type { StepLog } from "./step-log.ts";

export interface Gate extends AsyncDisposable {
  /** Call this once each time that the code waits. `onOpen` is called just before it goes on. */
  release(onOpen?: () => void): void;
}

/** The shell command that waits at the gate in `folder`. */
export function waitAtGate(folder: string): string {
  return `read -r __drillbook_gate <"${folder}/gate" || :;`;
}

/** Makes the gate in a folder of the disk. */
export async function openGate(disk: Disk, folder: string, log: StepLog): Promise<Gate> {
  const pipe = await disk.makePipe(`${folder}/gate`);
  const releases: Promise<unknown>[] = [];

  const release = async (onOpen?: () => void): Promise<void> => {
    await log.reach();
    onOpen?.();
    await pipe.write("\n");
  };

  return {
    release: (onOpen) => {
      releases.push(release(onOpen));
    },
    [Symbol.asyncDispose]: async () => {
      await Promise.all(releases);
      // A job that outlives the code would wait for ever to open a pipe without a writer. The machine may be gone.
      await disk.remove(`${folder}/gate`).catch(() => {});
      await pipe[Symbol.asyncDispose]();
    },
  };
}
