import type { ProcessStart, StartListener } from "../machine/index.ts";
import type { ClusterNode } from "../store/index.ts";

/** The starts that the machines have reported, from the platform's setup on. */
export interface MemberStarts {
  latestOf(node: ClusterNode): ProcessStart | undefined;
  /** Whether the member's service is still in a wrapper script, which has started the program at earlier starts. */
  isInWrapper(node: ClusterNode): boolean;
  onStart(listener: StartListener): Disposable;
}

/** What is reported gets into the ledger. So `report` is no part of `starts`, which a user's fault can reach. */
export function trackMemberStarts(): { readonly starts: MemberStarts; readonly report: StartListener } {
  const latest = new Map<string, ProcessStart>();
  const servicesWithProgram = new Set<string>();
  const listeners = new Set<StartListener>();

  const report: StartListener = (node, process, start) => {
    latest.set(`${node}/${process}`, start);
    if (start.isScript !== true) servicesWithProgram.add(process);

    for (const listener of listeners) listener(node, process, start);
  };

  const starts: MemberStarts = {
    latestOf: ({ name, process }) => latest.get(`${name}/${process}`),
    isInWrapper: (node) => starts.latestOf(node)?.isScript === true && servicesWithProgram.has(node.process),
    onStart: (listener) => {
      listeners.add(listener);
      return { [Symbol.dispose]: () => listeners.delete(listener) };
    },
  };

  return { starts, report };
}
