import { isLoopbackUrl } from "../../core/index.ts";
import { entriesOf } from "../../ledger/index.ts";
import type { RecordedRun } from "./recorded-run.ts";

/** Where a restore without the member's flags lists it. */
export const DEFAULT_PEER_URL = "http://localhost:2380";

/** Whether the cluster had one member before the fault, and the runbook promises no more. No peer then calls its peer URL. */
export function wasAlwaysAlone({ ledger }: RecordedRun): boolean {
  const founders = entriesOf(ledger, "node").filter(({ initialRole }) => initialRole === "member");
  const promisesOne = ledger.header.spec.checks.some(
    (check) => check.id === "membership-as-promised" && check.voters === 1,
  );
  return founders.length === 1 && promisesOne;
}

/** Whether the only member may list itself there: on its loopback, or where it is on the user's site. */
export function suitsLoneMember(run: RecordedRun, peerUrl: string): boolean {
  return wasAlwaysAlone(run) && (isLoopbackUrl(peerUrl) || peerUrlsOnSite(run).includes(peerUrl));
}

/** The peer URLs that are right on the user's site, and that the drill's nodes do not have. A move makes them wrong. */
export function peerUrlsOnSite({ ledger }: RecordedRun): readonly string[] {
  const movedNodes = new Set(entriesOf(ledger, "node-moved").map(({ node }) => node));

  return entriesOf(ledger, "node").flatMap(({ address, node, peerUrl, siteAddress }) =>
    siteAddress === undefined || movedNodes.has(node) ? [] : peerUrl.replace(address, siteAddress),
  );
}
