import { DrillError } from "../../core/index.ts";

/** Machines cannot run directly on this computer, so the drill is skipped. */
export class HostError extends DrillError {
  /** The message without its remedy, for a caller that knows a better one. */
  readonly unmetPrerequisite: string;

  constructor(unmetPrerequisite: string, remedy?: string) {
    super("skipped", "prepare", remedy === undefined ? unmetPrerequisite : `${unmetPrerequisite}; ${remedy}`);
    this.unmetPrerequisite = unmetPrerequisite;
  }
}

/** An ordinary user has no cgroup for the machines. `remedy` says how to get one. */
export class NoCgroupError extends HostError {
  readonly remedy: string;

  constructor(unmetPrerequisite: string, remedy: string) {
    super(unmetPrerequisite, `${remedy}, or run Drillbook as root`);
    this.remedy = remedy;
  }
}
