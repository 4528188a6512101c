import { expect, test } from "vitest";
import { verdictOf } from "../../fixtures/helpers/live/own-drill.ts";
import { siteFiles } from "../../fixtures/helpers/sites/site-files.ts";

/** Restores an earlier backup without a revision bump. Only a script that the runbook calls uses sudo. */
const PLAIN_RESTORE = {
  "runbook.md": `# Backup
\`\`\`sh
etcdctl put marker backup && etcdctl compact 2
etcdctl snapshot save /var/backups/etcd.db
\`\`\`
# Restore
\`\`\`sh
bash /opt/stop.sh
etcdutl snapshot restore /var/backups/etcd.db --data-dir /var/lib/etcd --name n1 --initial-cluster n1=$PEER_URL --initial-advertise-peer-urls $PEER_URL
systemctl start etcd
\`\`\`
`,
  ...siteFiles({
    members: 1,
    user: "root",
    files: { "/opt/stop.sh": "set -e; sudo --non-interactive systemctl stop etcd; rm -r /var/lib/etcd" },
  }),
  "runbook.plan.yaml": `runbook: runbook.md
variables: [ETCDCTL_*, PEER_URL]
before: [{ block: snapshot save, on: n1, backup: true }]
steps: [{ block: snapshot restore, on: n1 }]
promises: { rpo: 1h }`,
};

test("fails a restore without a revision bump, and names the flag", async (context) => {
  const cluster = `etcd({ site: "site" })`;
  const fault = `kill({ targets: "all", temporary: null })`;
  const verdict = await verdictOf(context, `cluster: ${cluster}, fault: ${fault}`, PLAIN_RESTORE);

  expect(verdict).toMatch(/^FAILED .* the restore caused a revision rollback in etcd\n\n {2}Watches missed \d+ /m);
  expect(verdict).toContain("Restoring a fresh one hides the problem");
  expect(verdict).toContain("--bump-revision");
});
