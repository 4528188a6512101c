/** The types that scripts, playbooks and functions share. Each is opened before the cluster starts, and run later. */
import { DrillError, type RunContext } from "../../../core/index.ts";
import type { RunbookPart } from "../../../ledger/index.ts";
import type { NamedMachine, StartOptions } from "../execute-options.ts";
import type { Code } from "../../code/code.ts";
import type { Ending, StepLog } from "./step-log.ts";

/** Code that fits its drill. */
export interface BoundCode extends Code {
  readonly part: RunbookPart;
  /** The drill's case, by which a function is found in drill.ts. */
  readonly case: string | null;
  readonly timeoutMs: number;
  /** The machines or roles that `on` stands for. Default: the workstation. */
  readonly machines?: readonly string[] | undefined;
  /** The machines or host names of each group. */
  readonly hostsByGroup: Readonly<Record<string, readonly string[]>>;
}

export interface OpenOptions {
  readonly run: RunContext;
}

export interface CodeRunOptions extends StartOptions {
  readonly log: StepLog;
  /** Finds a machine by its name or role. Null if the role is not bound. */
  readonly find: (name: string) => NamedMachine | null;
  /** The variables that describe the nodes and roles, such as `SURVIVOR_NAME`. */
  readonly variables: Readonly<Record<string, string>>;
}

/** Runs code from the top, and reports each step to `log`. It stops when `run.signal` aborts. */
export type Runner = (options: CodeRunOptions) => Promise<Ending>;

/** Code that is ready to run. `stepCount` is set once it has. */
export interface OpenCode {
  readonly code: BoundCode;
  readonly run: Runner;
  stepCount: number;
}

/** Checks what can be checked without machines. `cleanup` ends what it starts. @throws DrillError `environment`. */
export type OpenRunner = (code: BoundCode, options: OpenOptions, cleanup: AsyncDisposableStack) => Promise<Runner>;

/** @throws DrillError `environment` if no machine has the name or role. */
export function requireMachine({ find }: CodeRunOptions, name: string): NamedMachine {
  const machine = find(name);
  if (machine === null) {
    throw new DrillError("environment", "runbook", `no machine is "${name}". Check the drill's roles`);
  }
  return machine;
}
