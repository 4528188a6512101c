/** Runs commands and shells in a machine's namespaces. */
import { readlinkSync } from "node:fs";

/** Enters all of the machine's namespaces, as root. */
export function onMachine(init: number): readonly [string, ...string[]] {
  return [...entering(init), ..."-m -u -i -n -p -w".split(" "), "--"];
}

/** Enters only the network namespace, to run the host's programs there. */
export function inNetworkOf(init: number): readonly [string, ...string[]] {
  return [...entering(init), "-n", "--"];
}

function entering(init: number): readonly [string, ...string[]] {
  const [own, users] = ["self", init].map((pid) => readlinkSync(`/proc/${pid}/ns/user`));
  // A machine with a Docker engine shares our user namespace, and entering one's own fails.
  return ["nsenter", "--preserve-credentials", `--target=${init}`, ...(own === users ? [] : ["-U"])];
}
