/** The messages between the harness and the process that runs a function runbook. */
import type { MemberStatus } from "../../../ledger/index.ts";
import type { Machine } from "../../../sandbox/machine/index.ts";
import type { StepStart, Stream } from "./step-log.ts";

/** The machines, sent again and again since one may reboot. The first message starts the function. */
export interface ToFunction {
  /** The shell command that waits after each `begin`, and fails if the step must not run. */
  readonly wait: string;
  readonly machines: readonly MachineFacts[];
}

export interface MachineFacts extends Pick<Machine, "address" | "name" | "peerUrl"> {
  readonly roles: readonly string[];
  readonly isMember: boolean;
  readonly status: MemberStatus | undefined;
  /** What runs a program there. Empty if the machine is off or has no shell. */
  readonly prefix: readonly string[];
  /** See `MachineDriver.loginPrefix`. */
  readonly loginPrefix?: readonly string[] | undefined;
  readonly kubeconfig: string | undefined;
  /** The names of the variables that the site gives to all shells. */
  readonly siteVariables?: readonly string[] | undefined;
}

/** `key` names a step, and `file` is an absolute path. An `end` without an exit code leaves the step out. */
export type FromFunction =
  | { readonly kind: "loaded"; readonly error?: string }
  | { readonly kind: "begin"; readonly key: number; readonly start: StepStart }
  | { readonly kind: "output"; readonly key: number; readonly chunk: Uint8Array | string; readonly stream: Stream }
  | { readonly kind: "end"; readonly key: number; readonly exitCode: number | undefined }
  | { readonly kind: "done"; readonly failedKey?: number };
