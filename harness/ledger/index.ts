/** The ledger: an append-only log of a run's actions and observations. Its header lists the checks to apply. */
export * from "./writer.ts";
export type { WaitingPod } from "./application-entries.ts";
export type { BackupFile } from "./backup-entries.ts";
export { withCorrections } from "./corrections.ts";
export { startsFromTop, type InterventionChoice } from "./manual-intervention.ts";
export * from "./entries.ts";
export type { Endpoint, ReadableSecret, ScheduledJob } from "./machine-entries.ts";
export type { DataPart, FileState } from "./file-entries.ts";
export { CHECKS_NEEDING_PODS, KUBERNETES_CHECK_IDS } from "./parts.ts";
export type { KubernetesCheckId, Infer, ListedMember, MemberStatus, StateHash, StoredLog } from "./parts.ts";
export { compressLedger, ledgerDigest, resolveLedgerFile } from "./lines.ts";
export type { DataDirectory, TlsFile } from "./member-entries.ts";
export { effectiveSettings } from "./settings.ts";
export * from "./header.ts";
export { entriesOf, readLedger, type Ledger } from "./reader.ts";
export { LEDGER_SCHEMA_VERSION } from "./upgrades.ts";
export { redactVariable, RunFilter } from "./filter.ts";
export { separateOtherServices } from "./other-services.ts";
