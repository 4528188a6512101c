/** Restores all members from the snapshot that each of them has. */
import type { RunbookContext } from "drillbook";

export default async function restore({ members, step }: RunbookContext): Promise<void> {
  const cluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
  for (const { $, name, peerUrl } of members) {
    await step("Restore the snapshot", async () => {
      await $`test ! -e /var/lib/etcd/member && systemctl stop etcd`;
      await $`etcdutl snapshot restore /var/backups/etcd.db --data-dir /var/lib/etcd \
        --name ${name} --initial-advertise-peer-urls ${peerUrl} --initial-cluster ${cluster} \
        --bump-revision 1000000000 --mark-compacted`;

      await $`chown -R etcd:etcd /var/lib/etcd`;
    });
  }

  await step("Start etcd", () => Promise.all(members.map(({ $ }) => $`systemctl start etcd`)));
}
