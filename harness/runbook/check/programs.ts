/** Checks that simulated programs support the calls made to them. */
import type { Words } from "../commands/calls.ts";
import type { ProgramCall } from "../commands/list-calls.ts";
import { fitsUsage, sharesSubcommand } from "../commands/usage.ts";
import { dependenciesAt } from "../dependencies/list-dependencies.ts";
import { severityOf, type RuleContext, type Hits } from "./rule.ts";

/** Compares a call with `Platform.commands`. */
export function* checkUsage(call: ProgramCall, context: RuleContext): Hits {
  const [subject = "", ...args] = call.words;
  const usages = context.env.inventory?.commands.filter((usage) => usage.split(" ")[0] === subject) ?? [];
  if (usages.length === 0 || usages.some((usage) => fitsUsage(usage, args))) return;

  const callsProgram = dependenciesAt(call, context).some(({ kind }) => kind === "program");
  const message = describeUsages(subject, args, usages);
  if (callsProgram) yield { rule: "missing-command", severity: severityOf(call.isCertain), subject, message };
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
