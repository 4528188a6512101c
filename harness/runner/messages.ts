/** IPC messages between the CLI process (supervisor) and its child process that runs the drill (worker). */
import type { StartDataRequest } from "../cluster/index.ts";
import { PROGRAM, type DrillErrorCode } from "../core/index.ts";
import type { LedgerEntry, RunbookKind } from "../ledger/index.ts";
import type { PinnedUrl, StartedStep } from "../runbook/index.ts";
import type { HostSetup } from "../machine/index.ts";
import type { OwnProgram, ResolvedProgram } from "../tools/index.ts";
import type { LoadScript } from "../workload/index.ts";
import type { CheckedData } from "./start-data.ts";

/** What the child process that runs the drill receives with the `start` message. */
export interface StartPayload extends HostSetup {
  readonly programs: readonly ResolvedProgram[];
  /** The k6 script to run during the drill, or null if there is none. */
  readonly load: LoadScript | null;
  readonly data?: CheckedData | undefined;
}

/** A message from the CLI process to the worker, its child process that runs the drill. */
export type MessageToWorker =
  /** Starts the drill. Carries the programs that the worker requested in its `ready` message. */
  | ({ readonly kind: "start" } & StartPayload)
  /** Asks the worker to shut down gracefully. */
  | { readonly kind: "interrupt" };

/** A message to the CLI process from the worker, its child process that runs the drill. */
export type MessageFromWorker =
  /** The drill's definition and its runbook are valid. Nothing has started yet. */
  | {
      readonly kind: "ready";
      readonly programs: readonly string[];
      /** Program versions that the drill pins. */
      readonly versions: Readonly<Record<string, string>>;
      /** Whether each machine runs its own Docker engine. */
      readonly nestedDocker: boolean;
      /** The container images that the platform needs. */
      readonly images?: readonly string[];
      readonly ownPrograms?: Readonly<Record<string, OwnProgram>> | undefined;
      readonly flags?: readonly string[] | undefined;
      readonly data?: StartDataRequest | undefined;
      readonly runbookKind: RunbookKind;
      /** The k6 script to run during the drill, or null if there is none. */
      readonly load: LoadScriptFile | null;
    }
  /** The run cannot begin; nothing has been started, no ledger exists. */
  | {
      readonly kind: "refused";
      readonly code: DrillErrorCode;
      readonly message: string;
      /** True if the drill was skipped but could run in Docker containers. */
      readonly needsContainers?: boolean;
      /** A runbook that is not cached yet. The CLI process downloads it and starts the drill's process again. */
      readonly download?: PinnedUrl;
    }
  /** The requested folder defines several drills, and the request names none of them. Nothing has started. */
  | { readonly kind: "cases"; readonly drillIds: readonly string[] }
  /** The ledger is open. `baseInstantNs` is the value of `process.hrtime` at the start of the run. */
  | { readonly kind: "began"; readonly baseInstantNs: string }
  /** Values that the run has found to be secret. The supervisor cleans the logs of them, also after a crash. */
  | { readonly kind: "secrets"; readonly values: readonly string[] }
  | { readonly kind: "entry"; readonly entry: ProgressEntry }
  /** The drill has ended and its ledger is closed. Carries the ledger's hex SHA-256. */
  | { readonly kind: "closed"; readonly ledgerSha256: string }
  /** Sent after `closed` if `--keep` leaves the cluster running. */
  | { readonly kind: "kept"; readonly connectionInfo: ConnectionInfo }
  /** An error in the drill's process that may be missing from the ledger, e.g. because writing the ledger failed. */
  | { readonly kind: "failed"; readonly code: DrillErrorCode; readonly message: string };

/** The location of a k6 script that is known to exist. */
export interface LoadScriptFile {
  /** The script's absolute path. */
  readonly path: string;
  /** The path for display and for the ledger. */
  readonly displayPath: string;
}

const SENT_KINDS = [
  "phase",
  "fault",
  "detection",
  "role",
  "runbook",
  "step",
  "restart",
  "old-data",
  "upgrade",
  "run-error",
  "end",
] as const;

/** What the worker sends for the progress display: ledger entries, and the start of each step. */
export type ProgressEntry =
  | Extract<LedgerEntry, { readonly kind: (typeof SENT_KINDS)[number] | "service-probe" }>
  | ({ readonly kind: "step-started" } & StartedStep);

/** Whether this kind of ledger entry always goes to the progress display. Service probes go only when they change. */
export function isAlwaysForwarded(entry: LedgerEntry): entry is LedgerEntry & ProgressEntry {
  return (SENT_KINDS as readonly string[]).includes(entry.kind);
}

/** How to connect to a cluster left running by `--keep`. */
interface ConnectionInfo {
  readonly nodes: readonly { readonly name: string; readonly clientUrl: string }[];
  /** The prefix that runs a command on the operator's machine. It works only inside the drill's Linux namespaces. */
  readonly workstation: readonly string[];
}

/** Explains how to reach a cluster left by `--keep`. `enterCommand` is null if its Linux namespaces are gone. */
export function connectionHelpLines(
  connection: ConnectionInfo,
  enterCommand: readonly string[] | null,
  runId: string,
): readonly string[] {
  if (enterCommand === null) return ["The cluster was to be kept, but its worker has ended."];
  const shellCommand = [...enterCommand, ...connection.workstation, "bash", "--login"];
  return [
    "The cluster is still up:",
    ...connection.nodes.map(({ name, clientUrl }) => `  ${name}  ${clientUrl}`),
    "A shell on its workstation, from which `ssh` reaches the machines and `kubectl` the pods:",
    `  ${shellCommand.join(" ")}`,
    `${PROGRAM} clean ${runId} takes it down.`,
  ];
}
