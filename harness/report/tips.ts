/** What the reader of a report could do next. */
import type { DrillResult, Finding } from "../judge/index.ts";
import type { Ledger } from "../ledger/index.ts";

export function tipsOf(ledger: Ledger, result: DrillResult, failedChecks: readonly Finding[]): readonly string[] {
  const tips = [revisionBumpHint(ledger, result, failedChecks), skippedUpgradeNote(result)];
  return tips.filter((tip) => tip !== null);
}

function revisionBumpHint(
  { header }: Ledger,
  { causes = [], findings, system }: DrillResult,
  failedChecks: readonly Finding[],
): string | null {
  const failedIds = new Set(failedChecks.map(({ checkId }) => checkId));
  if (!failedIds.has("revision-monotonic") || system === "microk8s") return null;
  // Lost data takes the revision back too, and Kubernetes does not restart its watches.
  if (failedIds.has("acknowledged-writes-kept") || failedIds.has("services-routed")) return null;
  if (findings.some(({ reason }) => reason === "cut-short")) return null;
  if (causes.some(({ mistake }) => mistake !== "no-revision-bump")) return null;

  const promise = header.runbook?.form
    ? "`membership: { revisionMayGoBack: true }` in the drill"
    : "`promises: { revisions: may-go-back }` in the plan";
  return `If all clients restart their watches, allow this with ${promise}.`;
}

function skippedUpgradeNote({ findings, outcome }: DrillResult): string | null {
  const upgradeFinding = findings.find(({ checkId }) => checkId === "can-be-upgraded");
  return outcome === "passed" && upgradeFinding?.outcome === "skipped" ? upgradeFinding.summary : null;
}
