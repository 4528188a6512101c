/** The end of `read`: what was checked and what was not, and the command to run next. */
import { listOf, plural, withSeverity, type Diagnostic } from "../../core/index.ts";
import type { Drill } from "../../drill/phases/index.ts";
import { pinnedEtcdVersion } from "./find-etcd.ts";
import type { Mistakes } from "./mistakes.ts";

export interface Findings extends Mistakes {
  readonly commandCount: number;
  /** How many of these commands the plan skips. Default: 0. */
  readonly skippedCount?: number;
  readonly warnings: readonly Diagnostic[];
  readonly drill: Drill | null;
}

/** Lists the checks that could not run, each with its reason. */
export function uncheckedList({ callsEtcd, checkedWith, drill }: Findings): readonly string[] {
  const items: string[] = [];

  if (drill === null) {
    items.push("Whether the runbook fits a drill's machines, because no drill uses it. Choose one with --drill.");
  }

  if (drill?.platform.site?.install !== undefined) {
    items.push(
      "Whether the runbook fits what your installer builds: the members, and etcd's subcommands, flags, certificates and variables. `read` starts no machine, so only `run` checks these.",
    );
  } else if (callsEtcd && checkedWith === null) {
    const program = ["etcd", pinnedEtcdVersion(drill?.platform)].join(" ").trim();
    items.push(
      `Whether etcd accepts the runbook's subcommands and flags, because ${program} is not installed yet. The first drill installs it, and so does --fail-on.`,
    );
  }
  return items.length === 0 ? [] : ["Not checked:", ...items.map((item) => `  ${item}`)];
}

/** The last lines for a runbook that leaves no question open. */
export function conclusionOf(findings: Findings, runCommand: string | undefined): readonly string[] {
  const summary = summaryOf(findings);
  if (runCommand === undefined) return [summary];

  const mayStop = findings.warnings.length > 0 || withSeverity(findings.mistakes, "error").length > 0;
  return [summary, "", mayStop ? "To run the drill anyway:" : "To run the drill:", `  ${runCommand}`];
}

function summaryOf(findings: Findings): string {
  const { checkedWith, commandCount, skippedCount = 0, warnings, mistakes } = findings;
  const against = checkedWith === null ? "" : ` against etcd ${checkedWith}`;
  const share = skippedCount === 0 ? "" : `${commandCount - skippedCount} of `;
  const checked = `${share}${plural(commandCount, "command")} checked${against}.`;

  const counts = {
    error: withSeverity(mistakes, "error").length,
    warning: warnings.length,
    note: withSeverity(mistakes, "note").length,
  };
  const problems = Object.entries(counts).flatMap(([noun, count]) => (count === 0 ? [] : plural(count, noun)));

  if (problems.length > 0) return `${counts.error > 0 ? "✗" : "!"} ${checked} Found ${listOf(problems)}.`;
  if (uncheckedList(findings).length > 0) return `! ${checked} No problems found, but some checks could not run.`;
  return `✓ ${checked} No problems found.`;
}
