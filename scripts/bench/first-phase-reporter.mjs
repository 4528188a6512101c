/** A reporter for `run`. At the first phase, it writes the CPU time of all the command's processes, and ends the run. */
import { readFileSync, writeFileSync } from "node:fs";

/** The unit of the times in /proc (USER_HZ). */
const MS_PER_TICK = 10;

/** Includes the children, whether they have ended or still run. See proc_pid_stat(5). */
function cpuMsOf(pid) {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  const fieldsAfterName = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const ticks = fieldsAfterName.slice(11, 15).reduce((total, field) => total + Number(field), 0);

  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean);
  return children.reduce((totalMs, child) => totalMs + cpuMsIfRunning(child), ticks * MS_PER_TICK);
}

function cpuMsIfRunning(pid) {
  try {
    return cpuMsOf(pid);
  } catch {
    return 0;
  }
}

let hasMeasured = false;

export default {
  onProgress({ entry }) {
    if (entry.kind !== "phase" || hasMeasured) return;

    hasMeasured = true;
    writeFileSync("first-phase-cpu-ms", String(cpuMsOf(process.pid)));
    process.kill(process.pid, "SIGINT");
  },
};
