/** A kubelet renews the tokens of its pods. Nothing renews those of CI jobs and dashboards. */
import { effectiveSettings } from "../../ledger/index.ts";
import type { Evidence } from "../evidence.ts";
import type { Difference } from "./difference.ts";
import { stepsThatWrote } from "./steps.ts";

export function* refusedTokens(evidence: Evidence): Generator<Difference> {
  const common = { kind: "token-refused", name: "service-account-tokens" } as const;

  for (const { answer, node } of evidence.all("old-token")) {
    if (answer === "refused") {
      const path = keyFileOn(node, evidence);
      const steps = path === undefined ? [] : stepsThatWrote(node, path, evidence);
      const text = `${node} refuses the tokens that ServiceAccounts had before the fault`;
      yield { ...common, node, path, steps, text, isHarmful: true };
    } else if (answer === "account-gone") {
      const text = "the shop's ServiceAccount was not restored, so its old tokens are invalid";
      yield { ...common, steps: [], text, isHarmful: false };
    } else if (answer === "unknown") {
      yield { ...common, node, steps: [], text: `an old token could not be tried on ${node}`, isHarmful: false };
    }
  }
}

function keyFileOn(node: string, { all }: Evidence): string | undefined {
  const starts = all("process").filter((entry) => entry.node === node && entry.event === "started");
  const flagsOfStarts = starts.map(({ command }) => effectiveSettings({ command: command ?? [], variables: [] }));

  return flagsOfStarts.flatMap((flags) => flags.get("service-account-key-file") ?? []).at(-1);
}
