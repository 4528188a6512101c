/** Gives a code runbook a value that must be computed on its machine, such as the name of the newest backup. */
import { parse } from "unbash";

/**
 * Replaces the command in `$(COMMAND)`, `NAME=$(COMMAND)` or `--flag=$(COMMAND)` by what it prints.
 * Any other word stays as it is, so a password may contain `$(`.
 */
export async function substituteCommand(word: string, outputOf: (command: string) => Promise<string>): Promise<string> {
  const prefix = /^[\w-]+=/.exec(word)?.[0] ?? "";
  const value = word.slice(prefix.length);
  if (!isSubstitution(value)) return word;

  const output = await outputOf(`printf %s "${value}"`);
  return prefix + output;
}

function isSubstitution(value: string): boolean {
  if (!value.startsWith("$(") || !value.endsWith(")")) return false;

  const command = parse(value).commands[0]?.command;
  const firstPart = command?.type === "Command" ? command.name?.parts?.[0] : undefined;
  return firstPart?.type === "CommandExpansion" && firstPart.text === value;
}
