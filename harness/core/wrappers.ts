/** Wrappers are programs that run their arguments as a command, as in `nice -n 5 etcd`. */
import { posix } from "node:path";

interface Wrapper {
  /** Its options that take the next word as their value. */
  readonly valueOptions: readonly string[];
  /** Whether the command replaces the wrapper's process, and keeps its user. Only then can it be a service's main process. */
  readonly isTransparent: boolean;
}

const WRAPPERS: Readonly<Record<string, Wrapper>> = {
  chrt: { valueOptions: [], isTransparent: true },
  command: { valueOptions: [], isTransparent: true },
  env: { valueOptions: ["-u", "-C", "-S"], isTransparent: true },
  exec: { valueOptions: ["-a"], isTransparent: true },
  ionice: { valueOptions: ["-c", "-n", "--class", "--classdata"], isTransparent: true },
  nice: { valueOptions: ["-n"], isTransparent: true },
  nohup: { valueOptions: [], isTransparent: true },
  numactl: {
    valueOptions: ["-i", "-m", "-C", "-N", "--interleave", "--membind", "--physcpubind", "--cpunodebind"],
    isTransparent: true,
  },
  prlimit: { valueOptions: [], isTransparent: true },
  setsid: { valueOptions: [], isTransparent: false },
  stdbuf: { valueOptions: ["-i", "-o", "-e"], isTransparent: true },
  sudo: { valueOptions: ["-u", "-iu", "-g", "-h", "-p", "-C", "-D", "-R", "-T"], isTransparent: false },
  taskset: { valueOptions: [], isTransparent: true },
  time: { valueOptions: ["-f", "-o"], isTransparent: false },
  timeout: { valueOptions: ["-k", "-s"], isTransparent: false },
  xargs: { valueOptions: ["-n", "-I", "-P", "-L", "-d", "-a", "-E", "-s"], isTransparent: false },
};

/** An option, `NAME=value` for env, or a number such as timeout's `5s` and taskset's `0-3`. */
const OWN_ARGUMENT = /^-|^\w+=|^(?:0x[\da-f]+|\d[\d,.:-]*[smhd]?)$/;

/** The names of the wrappers whose command replaces their own process, and keeps its user. */
export const TRANSPARENT_WRAPPERS: readonly string[] = Object.keys(WRAPPERS).filter(
  (name) => WRAPPERS[name]?.isTransparent,
);

/** Counts the words of a command's first wrapper: 3 for `nice -n 5 etcd`, and 0 if it starts with no wrapper. */
export function wrapperLengthOf(words: readonly string[]): number {
  const name = posix.basename(words[0] ?? "");
  const wrapper = Object.hasOwn(WRAPPERS, name) ? WRAPPERS[name] : undefined;
  if (wrapper === undefined) return 0;

  let length = 1;
  while (OWN_ARGUMENT.test(words[length] ?? "")) {
    length += wrapper.valueOptions.includes(words[length] ?? "") ? 2 : 1;
  }
  return length;
}
