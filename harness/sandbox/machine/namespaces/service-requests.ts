/**
 * Finds the service that has asked systemd to start or stop another one, as a watchdog does. systemd does not log who
 * asks. But `systemctl` runs in its caller's cgroup, and waits there until its job is done.
 */
import { readProc } from "../process/labelled-processes.ts";
import { pidsOfService } from "./service-processes.ts";

/** `systemctl` may return before the job's process shows, as for a unit with `Type=simple`. */
const JOB_SHOWS_WITHIN_MS = 200;

export class ServiceRequests {
  readonly #group: string;
  readonly #lastRequestAtMs = new Map<string, number>();

  /** @param group the machine's cgroup. */
  constructor(group: string) {
    this.#group = group;
  }

  /** Notes which of these services are running `systemctl` now. */
  poll(services: readonly string[]): void {
    for (const service of services) {
      // A service such as PostgreSQL has many processes, and a request comes from a new one.
      const newestPid = pidsOfService(this.#group, service).at(-1);
      const isAsking = newestPid !== undefined && readProc(newestPid, "comm").trim() === "systemctl";
      if (isAsking) this.#lastRequestAtMs.set(service, performance.now());
    }
  }

  /** The other service that is running `systemctl`, or just was. */
  requesterOf(target: string): string | undefined {
    const sinceMs = performance.now() - JOB_SHOWS_WITHIN_MS;
    const [service] = [...this.#lastRequestAtMs].find(([name, atMs]) => name !== target && atMs >= sinceMs) ?? [];
    return service;
  }
}
