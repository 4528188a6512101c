import { readdir, readFile } from "node:fs/promises";
import { startTimeOf } from "./process-start.ts";

/**
 * A process's state from proc(5), e.g. `T` for stopped. Null if it is not running.
 * @param processTag one of its arguments, or the end of its cgroup's path.
 * @param startedBeforeUnixMs leaves out younger processes.
 * @throws if /proc lists no processes.
 */
export async function processState(processTag: string, startedBeforeUnixMs = Infinity): Promise<string | null> {
  const names = await readdir("/proc");
  const pids = names.filter((name) => /^\d+$/.test(name));

  for (const pid of pids) {
    if (!(await hasTag(pid, processTag))) continue;
    if (startTimeOf(Number(pid)) >= startedBeforeUnixMs) continue;

    const stat = await readOrEmpty(pid, "stat");
    // The state follows the last `)`, since the program name in parentheses may contain any character.
    const state = stat.at(stat.lastIndexOf(")") + 2);
    if (state !== undefined && state !== "Z") return state;
  }

  return null;
}

async function hasTag(pid: string, processTag: string): Promise<boolean> {
  const [command, cgroup] = await Promise.all([readOrEmpty(pid, "cmdline"), readOrEmpty(pid, "cgroup")]);
  return command.split("\0").includes(processTag) || cgroup.trimEnd().endsWith(processTag);
}

/** The process may exit during the scan. */
async function readOrEmpty(pid: string, file: string): Promise<string> {
  return readFile(`/proc/${pid}/${file}`, "utf8").catch(() => "");
}
