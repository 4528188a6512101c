import { commandLineOf } from "./shared.ts";

type Variables = Readonly<Record<string, string>>;

/**
 * A site's `ETCDCTL_*` variables may not suit Drillbook's own commands. For example, `etcdctl snapshot save` refuses
 * several endpoints. Such a command begins with `eval "$DRILLBOOK_RESET_ETCDCTL"`, which replaces them all.
 * @param own the variables with which etcdctl reaches the cluster from the machine.
 * @param directory has the etcdctl to use. Default: the first on the PATH.
 */
export function etcdctlResetVariable(own: Variables, directory?: string): Variables {
  const assignments = Object.entries(own)
    .filter(([name]) => name.startsWith("ETCDCTL_"))
    .map((pair) => pair.join("="));

  const commands = ['unset "${!ETCDCTL_@}"', commandLineOf(["export", ...assignments])];
  if (directory !== undefined) commands.push(`PATH=${directory}:$PATH`);

  return { DRILLBOOK_RESET_ETCDCTL: commands.join("; ") };
}
