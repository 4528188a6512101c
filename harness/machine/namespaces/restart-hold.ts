/** Keeps systemd from restarting a service for a while, without touching the files of its unit. */
import { waitUntil, type RunContext } from "../../core/index.ts";
import type { Disk } from "../disk/disk.ts";
import type { RestartHold } from "../substrate.ts";

/** A folder of systemd's search path (systemd.unit(5)) that no runbook uses, and that the change log ignores. */
const UNIT_FOLDER = "/run/systemd/system.attached";
const HOLD_DROP_IN = "[Service]\nRestartSec=1d\n";
const POLL_MS = 100;

interface HoldOptions {
  readonly run: RunContext;
  readonly disk: Disk;
  readonly runAsRoot: (command: readonly string[]) => Promise<string>;
  /** A reboot ends the hold, since it empties /run. */
  readonly isSameBoot: () => boolean;
}

/**
 * systemd still decides by the unit's own `Restart=`, and only waits longer. After a reload, it counts the unit's own
 * `RestartSec=` from the exit (service_coldplug_timeout in src/core/service.c).
 * @returns undefined if the unit has no `Restart=`.
 */
export async function holdRestarts(service: string, options: HoldOptions): Promise<RestartHold | undefined> {
  const { disk, isSameBoot, run, runAsRoot } = options;
  const show = async (property: string): Promise<string> =>
    (await runAsRoot(["systemctl", "show", "--value", `--property=${property}`, service])).trim();
  if ((await show("Restart")) === "no") return undefined;

  const dropInFolder = `${UNIT_FOLDER}/${service}.service.d`;
  await disk.write(`${dropInFolder}/zzz-hold.conf`, HOLD_DROP_IN);
  await runAsRoot(["systemctl", "daemon-reload"]);

  return {
    release: async (withinMs) => {
      if (!isSameBoot()) return false;

      const isWaiting = (await show("SubState")) === "auto-restart";
      const restartCount = await show("NRestarts");
      await disk.remove(dropInFolder);
      await runAsRoot(["systemctl", "daemon-reload"]);

      return isWaiting && waitUntil(run, withinMs, async () => (await show("NRestarts")) !== restartCount, POLL_MS);
    },
  };
}
