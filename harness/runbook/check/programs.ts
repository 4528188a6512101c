/** Tells which programs a machine has, and checks the calls of those that imitate only a part of the real one. */
import { posix } from "node:path";
import type { Offer } from "../../cluster/index.ts";
import type { Words } from "../commands/calls.ts";
import type { Call } from "../commands/list-calls.ts";
import { fitsUsage, sharesSubcommand } from "../commands/usage.ts";
import { needsAt } from "../needs/list-needs.ts";
import { WORKSTATION_ROLE } from "../runbook.ts";
import { severityOf, type Context, type Hits } from "./rule.ts";

const SYSTEM_FOLDERS = new Set(["/bin", "/sbin", "/usr/bin", "/usr/sbin"]);

export function* checkUsage(call: Call, context: Context): Hits {
  const [subject = "", ...args] = call.words;
  const usages = context.env.offer?.commands.filter((usage) => usage.split(" ")[0] === subject) ?? [];
  if (usages.length === 0 || usages.some((usage) => fitsUsage(usage, args))) return;

  const callsProgram = needsAt(call, context).some(({ kind }) => kind === "program");
  const message = describeUsages(subject, args, usages);
  if (callsProgram) yield { rule: "missing-command", severity: severityOf(call.isCertain), subject, message };
}

/**
 * @param program a name or an absolute path.
 * @param machine if undefined, any machine counts.
 */
export function hasProgram(program: string, machine: string | undefined, { installed, system }: Offer): boolean {
  const { base: name, dir: folder } = posix.parse(program);
  const ownSystem = machine === WORKSTATION_ROLE ? system.workstation : system.node;
  const systems = machine === undefined ? Object.values(system) : [ownSystem];
  const isOfSystem = systems.some((names) => names.has(name));

  if (folder === "") return isOfSystem || installed.values().some((path) => posix.basename(path) === name);
  if (SYSTEM_FOLDERS.has(folder) && isOfSystem) return true;
  return installed.values().some((path) => program === path || program.startsWith(`${path}/`));
}

function describeUsages(program: string, args: Words, usages: readonly string[]): string {
  // Other words may be values, such as a token.
  const shownWords = args.filter((word, index) => /^[a-z-]+$/.test(word) && (index < 2 || word.startsWith("-")));
  const name = [program, ...shownWords].join(" ");

  const similar = usages.filter((usage) => sharesSubcommand(usage, args));
  return similar.length > 0
    ? `The drill's machines cannot run "${name}" with these arguments. They accept: ${similar.join("; ")}.`
    : `The drill's machines cannot run "${name}". They have only: ${usages.join("; ")}.`;
}
