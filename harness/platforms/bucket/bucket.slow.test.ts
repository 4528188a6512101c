import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startDrillbook } from "../../../fixtures/helpers/live/drillbook-process.ts";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";

const DRILL = `import { defineDrill, etcd, loseData, withBucket } from "drillbook";
export default defineDrill({
  title: "the only member loses its data",
  cluster: withBucket(etcd({ members: 1 }), { aws: true }),
  fault: loseData({ targets: "all" }),
  objectives: { rto: "2m", rpo: "1m" },
  backup: ({ machine }) => machine("n1").$\`etcdctl snapshot save a.db && aws s3 cp a.db s3://backups/ && rm a.db\`,
  runbook: ({ members: [{ $, peerUrl }] }) => $\`set -e
    mc cp s3/backups/a.db b.db; rclone copyto s3:backups/a.db c.db; cmp b.db c.db; rm -rf /var/lib/etcd
    etcdutl snapshot restore b.db --data-dir /var/lib/etcd --name n1 --initial-cluster n1=\${peerUrl} \\\\
      --initial-advertise-peer-urls \${peerUrl} --bump-revision 1000000000 --mark-compacted
    chown -R etcd:etcd /var/lib/etcd; systemctl start etcd\`,
});`;

test("serves mc and rclone a backup that aws has stored", async (context) => {
  await programsOrSkip(context, "etcd", "etcdctl", "etcdutl", "aws", "mc", "rclone");
  using dir = mkdtempDisposableSync(join(tmpdir(), "drillbook-bucket-"));
  mkdirSync(join(dir.path, "bucket"));
  writeFileSync(join(dir.path, "bucket/drill.ts"), DRILL);
  await using run = startDrillbook(["run", "./bucket", "--rate", "20"], {
    cwd: dir.path,
    stateDir: join(dir.path, "state"),
  });
  expect((await run.ended).exitCode, run.out() + run.err()).toBe(0);
});
