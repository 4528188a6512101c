/** IPC messages between the supervisor and its child process that runs the drill (worker). */
import type { HelmChart, StartData, StartDataRequest } from "../../sandbox/cluster/index.ts";
import type { DrillErrorCode } from "../../core/index.ts";
import type { Pause } from "../../drill/debug/pause.ts";
import type { InterventionChoice, LedgerHeader, RunbookKind } from "../../ledger/index.ts";
import type { PinnedUrl } from "../../runbook/index.ts";
import type { DownloadAccess, HostSetup } from "../../sandbox/machine/index.ts";
import type {
  AnsibleRequirements,
  OwnProgram,
  ResolvedProgram,
  Snap,
  UnpackedSnap,
} from "../../sandbox/programs/index.ts";
import type { LoadScript } from "../../drill/workload/index.ts";
import type { Installation } from "../installations.ts";
import type { ProgressEntry } from "../progress-entry.ts";
import type { SiteDownloadRules } from "./download-rules.ts";

/** The data for the drill's process: a snapshot is unpacked, and `backup` describes it for the ledger. */
export interface CheckedData extends StartData, Pick<LedgerHeader, "backup"> {}

/** What the child process that runs the drill receives with the `start` message. */
export interface StartPayload extends HostSetup {
  readonly programs: readonly ResolvedProgram[];
  /** The paths of the wheels and archives that Ansible gets on the workstation. */
  readonly ansiblePackages?: readonly string[] | undefined;
  /** The k6 script to run during the drill, or null if there is none. */
  readonly load: LoadScript | null;
  /** The images that the platform's Helm charts use. */
  readonly chartImages?: readonly string[] | undefined;
  /** The platform's snap and its base. */
  readonly snaps?: readonly UnpackedSnap[] | undefined;
  readonly data?: CheckedData | undefined;
  /** The path of the editor and pager for the user's shells. It is not among the `programs`, which a runbook gets. */
  readonly busybox?: string | undefined;
  /** Set for a site with `baseImage`. Pass it to the substrate. */
  readonly downloads?: DownloadAccess | undefined;
  readonly origin?: LedgerHeader["origin"];
  /** Set if the worker is to install the drill's site into this folder, instead of running the drill. */
  readonly installInto?: string | undefined;
  /** Set if the drill's site has been installed. If that has failed, the worker records only the failure. */
  readonly installation?: Installation | undefined;
}

/** A message from the supervisor to the worker. */
export type MessageToWorker =
  /** Starts the drill. Carries the programs that the worker requested in its `ready` message. */
  | ({ readonly kind: "start" } & StartPayload)
  | { readonly kind: "resume"; readonly choice: InterventionChoice }
  /** Asks the worker to shut down gracefully. */
  | { readonly kind: "interrupt" };

/** A message to the supervisor from the worker. */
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
      /** The site's `baseImage`. */
      readonly baseImage?: string | undefined;
      /** The site's Debian packages. */
      readonly packages?: readonly string[] | undefined;
      /** Set if the site has `baseImage`. */
      readonly downloadRules?: SiteDownloadRules | undefined;
      readonly charts?: readonly HelmChart[] | undefined;
      readonly snap?: Snap | undefined;
      readonly ownPrograms?: Readonly<Record<string, OwnProgram>> | undefined;
      readonly ansible?: AnsibleRequirements | undefined;
      readonly flags?: readonly string[] | undefined;
      readonly data?: StartDataRequest | undefined;
      readonly runbookKind: RunbookKind;
      /** Set if the site has `install`. Until that has run, `programs` lists only what the installer needs. */
      readonly installedSite?: { readonly folder: string } | undefined;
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
      /** A runbook that is not cached yet. The supervisor downloads it and starts the drill's process again. */
      readonly download?: PinnedUrl;
    }
  /** The requested folder defines several drills, and the request names none of them. Nothing has started. */
  | { readonly kind: "cases"; readonly drillIds: readonly string[] }
  /** The ledger is open. `baseInstantNs` is the value of `process.hrtime` at the start of the run. */
  | { readonly kind: "began"; readonly baseInstantNs: string; readonly hidesOutput?: boolean }
  /** Values that the run has found to be secret. The supervisor cleans the logs of them, also after a crash. */
  | { readonly kind: "secrets"; readonly values: readonly string[] }
  | { readonly kind: "entry"; readonly entry: ProgressEntry }
  /** The install of `installInto` has ended. */
  | ({ readonly kind: "installed" } & Omit<Installation, "folder" | "secrets">)
  /** The drill waits for `resume`. */
  | { readonly kind: "pause"; readonly pause: Pause }
  /** The drill has ended and its ledger is closed. Carries the ledger's hex SHA-256. */
  | { readonly kind: "closed"; readonly ledgerSha256: string }
  /** Sent after `closed` if `--keep` leaves the cluster running. */
  | { readonly kind: "kept"; readonly machines: readonly string[] }
  /** An error in the drill's process that may be missing from the ledger, e.g. because writing the ledger failed. */
  | { readonly kind: "failed"; readonly code: DrillErrorCode; readonly message: string };

export type MessageOf<Kind extends MessageFromWorker["kind"]> = Extract<MessageFromWorker, { readonly kind: Kind }>;

/** The location of a k6 script that is known to exist. */
export interface LoadScriptFile {
  /** The script's absolute path. */
  readonly path: string;
  /** The path for display and for the ledger. */
  readonly displayPath: string;
}
