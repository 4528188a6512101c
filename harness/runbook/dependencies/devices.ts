/** Finds the disks and loop devices that a failed call may have needed. No test machine has any. */
import { assignmentsOf, programOf, type ProgramCall } from "../commands/list-calls.ts";
import { isDevice } from "./dependency.ts";
import type { NamedDependency } from "./of-stop.ts";

const LOOP_DEVICES = "/dev/loop-control";
/** Stands for a disk whose name only the run has known, such as a script's argument. */
const ANY_DISK = "/dev/disk";

const DISK_PROGRAM = /^(?:mkfs|fsck|e2fsck|resize2fs|mkswap|wipefs|parted|sgdisk|mount)\b/;
const VARIABLE = /\$\{?(\w+)/g;
const DEVICE_PATH = /\/dev\/[\w./:-]+/g;

/** @param surroundingCalls the calls that may have set its variables. */
export function devicesOf(call: ProgramCall, surroundingCalls: readonly ProgramCall[]): readonly NamedDependency[] {
  const variables = [...call.text.matchAll(VARIABLE)].map(([, name = ""]) => name);
  const values = variables.flatMap((name) => surroundingCalls.flatMap((other) => valuesGivenTo(name, other)));

  const paths = [
    // Also in `of=/dev/sdb`.
    ...call.words.map((word) => word.replace(/^[io]f=/, "")),
    ...values.flatMap((value) => value.match(DEVICE_PATH) ?? []),
    ...unnamedDevicesOf(call, variables.length > 0),
  ];
  return paths.map((name): NamedDependency => ({ kind: "file", name, host: call.host })).filter(isDevice);
}

/** A value from a command's output is left out, because its `2>/dev/null` is not the value. */
function valuesGivenTo(variable: string, call: ProgramCall): readonly string[] {
  const loops = [call.node, ...call.parents].filter((node) => node.type === "For");
  const loopWords = loops.filter(({ name }) => name.value === variable).flatMap(({ wordlist = [] }) => wordlist);
  const assignments = assignmentsOf(call).filter((text) => text.startsWith(`${variable}=`));

  return [...loopWords.map(({ text }) => text), ...assignments].filter((text) => !/\$\(|`/.test(text));
}

function unnamedDevicesOf(call: ProgramCall, hasVariables: boolean): readonly string[] {
  const program = programOf(call);
  const mountOptions = program === "mount" ? call.words.flatMap((word) => word.split(",")) : [];
  if (program === "losetup" || mountOptions.includes("loop")) return [LOOP_DEVICES];

  const needsNoDisk = mountOptions.some((option) => /^(?:(?:--)?r?bind|remount|tmpfs)$/.test(option));
  return DISK_PROGRAM.test(program) && hasVariables && !needsNoDisk ? [ANY_DISK] : [];
}
