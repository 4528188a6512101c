/** Tells the progress display what runs in the drill, without sending it every probe. */
import { isDeepStrictEqual } from "node:util";
import { memberNodes, startingNodes, type NodeInfo } from "../../analysis/measure/index.ts";
import type { LedgerEntry, LedgerFeed } from "../../ledger/index.ts";

/** What runs in a drill at the moment. */
export interface Services {
  /** `etcd` or `dqlite`. */
  readonly store: string;
  /** The nodes in the latest member list. A spare machine or an application's host is not among them. */
  readonly members: readonly string[];
  /** Whether the latest write to the drill's application has failed. */
  readonly isApplicationDown: boolean;
}

/** Calls `onChange` whenever the services change. */
export function watchServices(ledger: LedgerFeed, store: string, onChange: (services: Services) => void): Disposable {
  const nodeInfos: NodeInfo[] = [];
  let services: Services = { store, members: [], isApplicationDown: false };

  const changesBy = (entry: LedgerEntry): Partial<Services> | undefined => {
    if (entry.kind === "node") return { members: startingNodes(nodeInfos) };
    if (entry.kind === "application-write") return { isApplicationDown: entry.error !== null };

    // While no member answers, the last list still applies.
    if (entry.kind === "cluster-probe") return { members: memberNodes(entry.statuses, nodeInfos) ?? services.members };
    return undefined;
  };

  return ledger.subscribe((entry) => {
    if (entry.kind === "node") nodeInfos.push(entry);

    const changes = changesBy(entry);
    if (changes === undefined || isDeepStrictEqual({ ...services, ...changes }, services)) return;

    services = { ...services, ...changes };
    onChange(services);
  });
}
