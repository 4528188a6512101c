/** No filter knows every program's arguments, so the user has to review the commands that are not etcd's. */
import { posix } from "node:path";
import { parseUnit, splitWords } from "../unit-syntax.ts";

/** An `Exec…=` directive of a unit or a drop-in. */
export interface UnitCommand {
  readonly path: string;
  readonly line: number;
  readonly text: string;
}

/** Lists the directives that run something other than etcd, including a shell that starts etcd. */
export function otherCommandsIn(path: string, content: string): readonly UnitCommand[] {
  const commands = parseUnit(path, content).filter(({ key, value }) => key.startsWith("Exec") && value !== "");
  const others = commands.filter(({ value }) => !runsOnlyEtcd(value));

  return others.map(({ key, line, value }) => ({ path, line, text: `${key}=${value}` }));
}

/** A lone semicolon separates two commands (systemd.service(5)). */
function runsOnlyEtcd(command: string): boolean {
  const [program = "", ...args] = splitWords(command);
  return posix.basename(program) === "etcd" && !args.includes(";");
}
