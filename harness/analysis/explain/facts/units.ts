/** What the steps have left of a systemd unit. */
import { changesOn, type FileChange } from "../../changes/index.ts";
import type { FailedRun } from "../diagnosis.ts";

/** The change that masked a unit, unless a later one has undone it. A mask is a symlink to /dev/null. */
export function maskingOf(run: FailedRun, node: string, unit: string): FileChange | undefined {
  const paths = new Set([`/etc/systemd/system/${unit}`, `/run/systemd/system/${unit}`]);
  const last = changesOn(run, node).findLast(({ path }) => paths.has(path));

  return last?.after?.target === "/dev/null" ? last : undefined;
}
