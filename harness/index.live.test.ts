/** A company's runbook on its own cluster: a backup, sudo, entered shells, flags for etcdctl, its authority, scripts and data. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test, type TestContext } from "vitest";
import { startDrillbook } from "../fixtures/live/drillbook-process.ts";
import { programsOrSkip } from "../fixtures/live/programs.ts";
import { capturedTerminal } from "../fixtures/workers/captured-terminal.ts";

async function verdictOf(
  context: TestContext,
  drill: string,
  files: Readonly<Record<string, string>>,
): Promise<string> {
  await programsOrSkip(context, "etcd", "sudo");
  using terminal = capturedTerminal();
  const cwd = join(terminal.scenarios(["own"]), "own");
  const scenario = `import { defineDrill, etcd, kill, loseMajority } from "drillbook"; export default defineDrill({ title: "own", ${drill} });`;
  for (const [name, text] of Object.entries({ ...files, "drill.ts": scenario })) writeFileSync(join(cwd, name), text);
  await execa({ cwd })`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=Example -keyout ca.key -out ca.crt`;
  await using run = startDrillbook(["run", "./drill.ts", "--rate", "20"], { cwd, stateDir: join(cwd, "state") });
  await run.ended;
  return run.out() + run.err();
}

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
  "stop.sh": "set -e; sudo --non-interactive systemctl stop etcd; rm -r /var/lib/etcd",
  "runbook.drill.yaml": "runbook: runbook.md\nbefore: Backup\non: n1\npromises: { rpo: 1h }",
};

test.concurrent("a restore without a revision bump fails, and names the flag", async (context) => {
  const cluster = `etcd({ members: 1, files: { "/opt/stop.sh": "stop.sh" } })`;
  const fault = `kill({ targets: "all", temporary: null })`;
  const verdict = await verdictOf(context, `cluster: ${cluster}, fault: ${fault}`, PLAIN_RESTORE);
  expect(verdict).toMatch(/^FAILED .*\n.*5 of 5 steps ran as written\./m);
  expect(verdict).toMatch(/Watches missed \d+ acknowledged writes, because the revision went back/);
  expect(verdict).toContain("--bump-revision");
});

test.concurrent("it runs untouched, and the verdict states the harm that the user allows", async (context) => {
  const own = `authority: { certificate: "ca.crt", key: "ca.key" }, files: { "/opt/restore.sh": "restore.sh" }, data: { gigabytes: 0.002 }`;
  const flags = `flags: ["--pre-vote", "--warning-apply-duration=1s", "--auto-compaction-retention=1h"]`;
  const verdict = await verdictOf(
    context,
    `cluster: etcd({ ${own}, ${flags} }), fault: loseMajority({ survivor: "leader" })`,
    {
      "runbook.md": readFileSync(new URL("../fixtures/runbooks/company.md", import.meta.url), "utf8"),
      "restore.sh": `etcdutl snapshot restore /var/backups/etcd.db --data-dir /var/lib/etcd --name $(hostname) --initial-cluster $1 --initial-advertise-peer-urls $PEER_URL`,
      "runbook.drill.yaml": `runbook: runbook.md
before: Nightly backup
machines: { db-1: survivor, db-2: replacement-1, db-3: replacement-2, every server: each member }
values: { /etc/ssl/ca.pem: /etc/etcd/pki/ca.crt }
skip: { Update the status page: not drilled }
promises: { rpo: 1h, revisions: may-go-back }`,
    },
  );
  expect(verdict).toMatch(
    /^PASSED .*\nRecovered in .* lost, as the recovery point allows\. The revision went back, as the drill allows\. Watches missed \d+ acknowledged writes after that\. 16 of 17 steps ran as written\./m,
  );
});

test.concurrent("a step that fails in an entered shell is named, with the member's last log line", async (context) => {
  const drill = `cluster: etcd({ environmentFile: "/etc/default/etcd", dataDir: "/data/etcd" }), fault: kill({ targets: "a-follower", temporary: null }), settings: { convergeWithinMs: 8000 }`;
  const verdict = await verdictOf(context, drill, {
    "runbook.md": "```sh\nssh $HEALTHY_NAME\nsystemctl stop etcd\nrm -r /data/etcd\nsystemctl start etcd\n```",
  });
  expect(verdict).toContain("Step systemctl-start-etcd failed on workstation: exit 1 (runbook.md:5).");
  expect(verdict).toMatch(/etcd on n\d exited: .*has already been bootstrapped/);
  expect(verdict).toMatch(/The runbook made it worse: .*systemctl-stop-etcd \(runbook.md:3\)|^INCONCLUSIVE/m);
});
