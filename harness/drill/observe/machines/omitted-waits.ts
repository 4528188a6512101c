import { posix } from "node:path";
import { DrillError, runTimeOf, tryOr } from "../../../core/index.ts";
import type { EntryOf } from "../../../ledger/index.ts";
import { machinesOf, type ObserverContext } from "../context.ts";
import type { Observer } from "../observer.ts";

const REPORT_FOLDER = "/var/tmp";
/** A report's name ends with the Unix time in nanoseconds. The change log ignores files with this prefix. */
const REPORT_NAME = /^\.drillbook-omitted-wait\.(\d+)$/;
/** As in a shell, a trailing `&` stands for the background. */
const REPORT_TEXT = /^(\d+(?:\.\d+)?) (.+?)( &)?$/;

/** Records the waits that simulated programs have left out (docs/reference/platforms/custom.md). */
export function watchOmittedWaits({ cluster, ledger, run }: ObserverContext): Observer {
  return {
    afterRecovery: () => {
      for (const [node, { disk }] of machinesOf(cluster)) {
        // A machine that is deleted, or is a pod, has no such folder.
        const files: readonly string[] = tryOr(() => disk.list(REPORT_FOLDER), []);

        for (const file of files.toSorted()) {
          const [, unixNs] = REPORT_NAME.exec(file) ?? [];
          if (unixNs === undefined) continue;

          const path = posix.join(REPORT_FOLDER, file);
          const text = disk.readText(path).trim();
          // The program has created the file, but has not yet written to it.
          if (text === "") continue;

          const wait = parseReport(text, `${node}:${path}`);
          const startMs = Math.max(0, runTimeOf(run.clock, Number(unixNs) / 1e6));
          ledger.record({ kind: "omitted-wait", atMs: run.clock.nowMs(), node, startMs, ...wait });
        }
      }
    },
  };
}

function parseReport(
  text: string,
  location: string,
): Pick<EntryOf<"omitted-wait">, "durationMs" | "isInBackground" | "name"> {
  const [, seconds, name, backgroundMark] = REPORT_TEXT.exec(text) ?? [];
  if (name === undefined) {
    throw new DrillError(
      "environment",
      "omitted waits",
      `${location}: expected seconds and a name, such as "10 join".`,
    );
  }

  return { name, durationMs: Number(seconds) * 1000, ...(backgroundMark !== undefined && { isInBackground: true }) };
}
