/** Classifies a command, such as whether it deletes data, defines an alias or runs a script. */
import { argumentsOf, hasSubcommand, leadingCall } from "./calls.ts";
import { parseCommand } from "./split.ts";

const OFTEN_ALIASED_PROGRAMS = new Set(["etcdctl", "etcdutl", "kubectl", "systemctl"]);
const START_ACTIONS = new Set(["systemctl start", "systemctl restart", "systemctl enable --now"]);

/** Whether the command deletes folders, keys, members or Kubernetes objects. */
export function isDeleting(command: string): boolean {
  return (
    argumentsOf(["rm"], command).some(([option = ""]) => /^-\w*r/.test(option)) ||
    argumentsOf(["etcdctl"], command).some((args) => hasSubcommand(args, "del", "member remove")) ||
    argumentsOf(["kubectl", "oc"], command).some((args) => hasSubcommand(args, "delete"))
  );
}

/** Whether the command defines an alias, or a function in place of a program. */
export function definesAlias(command: string): boolean {
  const first = parseCommand(command).commands[0]?.command;
  if (first?.type === "Function") return OFTEN_ALIASED_PROGRAMS.has(first.name.value);
  return leadingCall(command)[0] === "alias";
}

/** The unit of a command such as `sudo systemctl start etcd`. Undefined if it has anything else, such as `|| true`. */
export function unitStartedBy(command: string): string | undefined {
  const [statement, ...otherStatements] = parseCommand(command).commands;
  if (statement?.command.type !== "Command" || statement.background === true || otherStatements.length > 0) {
    return undefined;
  }

  const words = leadingCall(command);
  const action = words.slice(0, -1).join(" ");
  return START_ACTIONS.has(action) ? words.at(-1)?.replace(/\.service$/, "") : undefined;
}

/** Whether the command begins with a script or a playbook, whose own commands are not known. */
export function runsScript(command: string): boolean {
  const [program = ""] = leadingCall(command);
  return program.startsWith("./") || program.endsWith(".sh") || ["bash", "sh", "ansible-playbook"].includes(program);
}
