/**
 * Detects tokens from before the fault that are now refused. A kubelet renews the tokens of its pods, but nothing
 * renews those of CI jobs and dashboards.
 */
import { effectiveSettings, entriesOf, hostName } from "../../../ledger/index.ts";
import { stepsThatWrote } from "../file-history.ts";
import type { RecordedRun } from "../recorded-run.ts";
import type { Difference } from "./difference.ts";

export function* refusedTokens(run: RecordedRun): Generator<Difference> {
  const common = { kind: "token-refused", name: "service-account-tokens" } as const;

  for (const { answer, node } of entriesOf(run.ledger, "old-token")) {
    if (answer === "refused") {
      const path = keyFileOn(node, run);
      const steps = path === undefined ? [] : stepsThatWrote(run, { node, path });
      const text = `${hostName(run.ledger, node)} refuses the tokens that ServiceAccounts had before the fault`;
      yield { ...common, node, path, steps, text, isHarmful: true };
    } else if (answer === "account-gone") {
      const text = "the sample application's ServiceAccount was not restored, so its old tokens are invalid";
      yield { ...common, steps: [], text, isHarmful: false };
    } else if (answer === "unknown") {
      yield {
        ...common,
        node,
        steps: [],
        text: `a ServiceAccount token from before the fault could not be tested on ${hostName(run.ledger, node)}`,
        isHarmful: false,
        isUnknown: true,
      };
    }
  }
}

function keyFileOn(node: string, { ledger }: RecordedRun): string | undefined {
  const starts = entriesOf(ledger, "process").filter((entry) => entry.node === node && entry.event === "started");
  const flagsOfStarts = starts.map(({ command }) => effectiveSettings({ command: command ?? [], variables: [] }));

  return flagsOfStarts.flatMap((flags) => flags.get("service-account-key-file") ?? []).at(-1);
}
