/** Records what a machine must keep through a recovery: its units and timers, the member's user, and who can read its secrets. */
import { isRebooted } from "../cluster/index.ts";
import { DrillError } from "../core/index.ts";
import type { ClusterNode } from "../store/index.ts";
import { currentMembers, type Context } from "./stage.ts";

/** Prints one line for each fact. The folders are those in which people keep settings; a key file is small. */
const script = (service: string): string => String.raw`
units=$(find /etc/systemd/system -path '*.wants/*' -printf '%f\n' -o -path '*.requires/*' -printf '%f\n')
for unit in $units; do [ "$(readlink "/etc/systemd/system/$unit")" = /dev/null ] || echo "unit $unit"; done
pid=$(systemctl show --value -p MainPID ${service})
[ "$pid" = 0 ] || stat -c 'user %U' "/proc/$pid" || true
[ "$(systemctl show --value -p Restart ${service})" = no ] || echo restarted
systemctl show -p RuntimeMaxUSec -p RestartPreventExitStatus ${service} | sed -E '/=(infinity)?$/d; s/^/limit /'
find /etc /usr/local -xdev ! -type l -perm -o+w ! -perm -1000 -printf 'writable %p\n' 2>/dev/null || true
find /etc/etcd /etc/kubernetes /etc/ssl/etcd -type f -name '*ca.*' -exec grep -Hc 'BEGIN CERTIFICATE' {} + 2>/dev/null | sed 's/^/ca /' || true
find /etc/systemd/system /etc/cron* /var/spool/cron /etc/sudoers.d /root/.ssh/authorized_keys -type f -exec cksum {} + 2>/dev/null | sed 's/^/file /' || true
systemctl list-units --type=timer --state=active --plain --no-legend | sed 's/ .*//; s/^/timer /'
database=$(readlink /proc/$pid/fd/* | grep -m1 '/snap/db$' || true)
[ -z "$database" ] || namei -m "$database" | tail -n +2 | grep -qvE '^ *(d.{8}[xt]|-.{6}r)' || echo public
find /etc /opt /srv /root /home /var/lib /var/snap -type f -size -32k -print0 2>/dev/null |
  xargs -0r grep -lZs -e '^-----BEGIN .*PRIVATE KEY-----' | xargs -0r stat -c 'key %a %n' || true`;

/**
 * Does nothing unless the drill ends with a reboot.
 * @throws DrillError `usage` if a member is not enabled before the fault, since no runbook could pass then.
 */
export async function recordMachineState(ctx: Context, when: "before" | "after"): Promise<void> {
  const { cluster, drill, ledger, run } = ctx;
  if (!isRebooted(drill.platform.member)) return;
  const record = async ({ initialRole, name: node, process, ...machine }: ClusterNode): Promise<void> => {
    const output = await machine.run(script(process));
    const enabledUnits = [...new Set(output.match(/(?<=^unit ).+/gm))].sort();
    const keys = [...output.matchAll(/^key (\d+) (.+)/gm)].map(([, mode = "", path = ""]) => [path, mode] as const);
    const user = /^user (.+)/m.exec(output)?.[1] ?? null;
    const activeTimers = output.match(/(?<=^timer ).+/gm);
    const [limits, writableFiles] = [output.match(/(?<=^limit ).+/gm), output.match(/(?<=^writable ).+/gm)];
    const cas = [...output.matchAll(/^ca (.+):(\d+)$/gm)].map(([, path = "", count]) => [path, Number(count)] as const);
    const files = [...output.matchAll(/^file (\d+) \d+ (.+)/gm)].map(([, sum = "", path = ""]) => [path, sum] as const);
    const state = {
      ...(limits && { limits: [...limits] }),
      ...(writableFiles && { writableFiles: [...writableFiles] }),
      caCounts: Object.fromEntries(cas),
      checksums: Object.fromEntries(files),
      user,
      enabledUnits,
      keyModes: Object.fromEntries(keys),
      ...(activeTimers && { activeTimers: [...activeTimers] }),
      ...(/^restarted$/m.test(output) && { isRestarted: true as const }),
      ...(/^public$/m.test(output) && { isDatabasePublic: true as const }),
    };
    ledger.record({ kind: "machine-state", atMs: run.clock.nowMs(), when, node, ...state });
    if (when === "after" || initialRole === "spare" || enabledUnits.includes(`${process}.service`)) return;
    const message = `${process} is not enabled on ${node}, and the drill ends with a reboot. Add \`systemctl enable ${process}\` to the platform's setup`;
    throw new DrillError("usage", "setup", message);
  };
  await Promise.all((when === "before" ? cluster.nodes : await currentMembers(ctx)).map(record));
}
