/** Puts etcd and its tools where a host of the site has them. */
import { existsSync } from "node:fs";
import { posix } from "node:path";
import { commandFromFile, type Machine, type SiteHost } from "../../platform-api.ts";
import type { EtcdMember } from "./member.ts";

const PROGRAMS = ["etcd", "etcdctl", "etcdutl"];
/** Every machine starts with the programs here. */
const DEFAULT_DIRECTORY = "/usr/local/bin";
const PLACE_PROGRAM = new URL("place-program.sh", import.meta.url);

/** @param member the host's own, or any if it has none. */
export async function placePrograms(node: Machine, host: SiteHost, member: EtcdMember): Promise<void> {
  for (const name of PROGRAMS) {
    const paths = pathsOf(name, host, member);
    const inheritedPaths = inheritedPathsOf(name, host);
    if (paths.join() === `${DEFAULT_DIRECTORY}/${name}` && inheritedPaths.length === 0) continue;

    const variables = { INHERITED_PATH: inheritedPaths.join() };
    await node.run(commandFromFile(PLACE_PROGRAM, { args: [name, ...paths], variables }));
  }
}

/** The paths that `placePrograms` changes, besides those in /usr/local/bin. */
export function programFilesOf(host: SiteHost, member: EtcdMember): readonly string[] {
  const paths = PROGRAMS.flatMap((name) => [...pathsOf(name, host, member), ...inheritedPathsOf(name, host)]);
  return paths.filter((path) => posix.dirname(path) !== DEFAULT_DIRECTORY);
}

function pathsOf(name: string, { programs }: SiteHost, { program }: EtcdMember): readonly string[] {
  const defaultDirectories = new Set([DEFAULT_DIRECTORY, posix.dirname(program)]);
  return programs?.[name] ?? [...defaultDirectories].map((directory) => posix.join(directory, name));
}

/** A machine shares /usr/bin with the host that runs the drill, which may have a package of etcd. */
function inheritedPathsOf(name: string, { programs }: SiteHost): readonly string[] {
  const path = `/usr/bin/${name}`;
  // A machine with etcd 3.4 must have no etcdutl at all.
  const mayBeAbsent = programs?.[name] !== undefined || name === "etcdutl";
  return mayBeAbsent && existsSync(path) ? [path] : [];
}
