import { readdir, readFile } from "node:fs/promises";

/**
 * A process's state from proc(5), e.g. `T` for stopped. Null if it is not running.
 * @param processTag one of its arguments, or the end of its cgroup's path.
 * @throws if /proc lists no processes.
 */
export async function processState(processTag: string): Promise<string | null> {
  for (const pid of (await readdir("/proc")).filter((name) => /^\d+$/.test(name))) {
    // The process may exit during the scan.
    const [command, cgroup] = await Promise.all(
      ["cmdline", "cgroup"].map(async (file) => readFile(`/proc/${pid}/${file}`, "utf8").catch(() => "")),
    );
    if (command?.split("\0").includes(processTag) !== true && cgroup?.trimEnd().endsWith(processTag) !== true) continue;
    const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => null);
    // The state follows the last `)`, since the program name in parentheses may contain any character.
    const state = stat?.slice(stat.lastIndexOf(")") + 2, stat.lastIndexOf(")") + 3) ?? null;
    if (state !== null && state !== "Z") return state;
  }
  return null;
}
