import { DrillError, messageOf } from "../../core/index.ts";

/** A machine has rebooted, and one of its services did not come back. */
export class BootError extends DrillError {
  readonly service: string;

  constructor(service: string) {
    super("environment", "rolling-restart", `${service} did not start at boot`);
    this.service = service;
  }
}

/** Drillbook could not shut a machine down for its reboot. That says nothing about whether the cluster would survive one. */
export class ShutdownError extends DrillError {
  constructor(problem: string, cause: unknown) {
    super("environment", "rolling-restart", `${problem}: ${messageOf(cause)}`, { cause });
  }
}
