/** Gives a bystander cluster (e.g. a separate etcd for events) a ledger of its own, so that the usual checks apply. */
import {
  hostNamesOf,
  type SecondClusterCheckSpec,
  type DrillSpec,
  type Ledger,
  type LedgerEntry,
} from "../../ledger/index.ts";

export function secondClusterSpec(
  spec: DrillSpec,
  { serviceProbe, voters, workload }: SecondClusterCheckSpec,
): DrillSpec {
  return {
    ...spec,
    checks: [],
    expected: { kind: "passed" },
    steadyState: { voters },
    recoveryPoint: { kind: "everything", description: "nothing is done to it, so it loses nothing" },
    serviceProbe,
    workload,
  };
}

/** Ledger entry kinds that describe the whole run, and so apply to the second cluster too. */
const RUN_WIDE_ENTRY_KINDS: ReadonlySet<LedgerEntry["kind"]> = new Set(["phase", "end", "processor-wait"]);

/** Builds the ledger of a cluster that the drill must not harm. Omits runbook steps, so all failed probes count. */
export function secondClusterLedger(ledger: Ledger, check: SecondClusterCheckSpec): Ledger {
  const { entries, header } = ledger;

  // The new ledger has no roles, so a host that is mapped to a role must be mapped to its node.
  const hosts = Array.from(hostNamesOf(ledger), ([machine, name]) => ({ machine, name }));
  const runbook = header.runbook && { ...header.runbook, hosts };

  return {
    header: { ...header, runbook, spec: secondClusterSpec(header.spec, check) },
    entries: entries.flatMap((entry): readonly LedgerEntry[] => {
      if (entry.kind === "second-cluster") {
        return entry.cluster === check.cluster && entry.entry.kind !== "process" ? [entry.entry] : [];
      }

      const isShared = RUN_WIDE_ENTRY_KINDS.has(entry.kind) || (entry.kind === "fault" && entry.event === "injecting");
      return isShared ? [entry] : [];
    }),
  };
}
