/** Remembers which units started at boot before the fault, so that no runbook is blamed for one that never did. */
import { initialMembersOf } from "../../sandbox/store/index.ts";
import type { ObserverContext } from "../observe/context.ts";

/** What the machines' states from before the fault say. */
export interface EnabledUnits extends Disposable {
  /** Whether the service is known not to have been enabled on this member. A new member is compared with all others. */
  wasNeverEnabled(node: string, service: string): boolean;
}

/** Call it before the machines' states are recorded. */
export function watchEnabledUnits({ cluster, ledger }: Pick<ObserverContext, "cluster" | "ledger">): EnabledUnits {
  const unitsByNode = new Map<string, readonly string[]>();
  const subscription = ledger.subscribe((entry) => {
    if (entry.kind === "machine-state" && entry.when === "before") unitsByNode.set(entry.node, entry.enabledUnits);
  });

  return {
    wasNeverEnabled: (node, service) => {
      const members = initialMembersOf(cluster).map(({ name }) => name);
      const compared = members.includes(node) ? [node] : [node, ...members];
      return compared.every((name) => unitsByNode.get(name)?.includes(`${service}.service`) === false);
    },
    [Symbol.dispose]: () => subscription[Symbol.dispose](),
  };
}
