/** Handles units that ask for real-time scheduling. Test machines do not allow it, so such a unit would not start. */
import type { Machine } from "../../platform-api.ts";
import type { EtcdMember } from "./member.ts";

/** See systemd.exec(5). */
const REAL_TIME_VALUES = { IOSchedulingClass: ["1", "realtime"], CPUSchedulingPolicy: ["fifo", "rr"] };

/** A directory of systemd's search path that runbooks do not use, so the drop-in also applies to a unit that they write. */
const UNIT_DIRECTORY = "/etc/systemd/system.attached";
const DROP_IN = "[Service]\nIOSchedulingClass=\nCPUSchedulingPolicy=\n";

/** The unit's lines that ask for a real-time priority, such as `IOSchedulingClass=realtime`. */
export function realTimeDirectivesOf({ service }: EtcdMember): readonly string[] {
  return Object.entries(REAL_TIME_VALUES).flatMap(([key, values]) => {
    const value = service.directives[key]?.at(-1) ?? "";
    return values.includes(value) ? `${key}=${value}` : [];
  });
}

export async function overrideRealTimePriority(node: Machine, member: EtcdMember): Promise<void> {
  if (realTimeDirectivesOf(member).length === 0) return;

  await node.write(`${UNIT_DIRECTORY}/${member.service.name}.service.d/zzz-normal-priority.conf`, DROP_IN);
}

/** For a blank machine, on which an installer or a runbook may give etcd's unit any name. */
export async function overrideAllRealTimePriorities(node: Machine): Promise<void> {
  await node.write(`${UNIT_DIRECTORY}/service.d/zzz-normal-priority.conf`, DROP_IN);
}
