/** Drills as users write them. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { verdictOf } from "../../fixtures/helpers/live/own-drill.ts";
import { siteFiles } from "../../fixtures/helpers/sites/site-files.ts";

const RESTORE_SCRIPT = `etcdutl snapshot restore /var/backups/etcd.db --data-dir /var/lib/etcd --name $(hostname) --initial-cluster $1 --initial-advertise-peer-urls $PEER_URL; chown -R etcd: /var/lib/etcd`;

const COMPANY_FILES = {
  "runbook.md": readFileSync(new URL("../../fixtures/data/runbooks/company.md", import.meta.url), "utf8"),
  ...siteFiles({ members: 3, files: { "/opt/restore.sh": RESTORE_SCRIPT } }),
  "runbook.plan.yaml": `runbook: runbook.md
variables: [ETCDCTL_CERT, ETCDCTL_KEY]
before: [{ block: snapshot save, on: db-1, backup: true }]
steps:
  - { block: endpoint health, on: db-1, expect: failure, readOnly: true }
  - { text: Update the status page, skip: not drilled }
  - { block: for host, on: db-1 }
  - { block: sudo su, on: every server, parallel: machines }
  - { command: systemctl status, mayFail: true }
  - { block: ssh db-2, on: workstation }
machines: { db-1: survivor, db-2: replacement-1, db-3: replacement-2, every server: each member }
values: { /etc/ssl/ca.pem: /etc/etcd/pki/ca.crt }
promises: { rpo: 1h, revisions: may-go-back }`,
};

test.concurrent("passes a company's runbook, and states the side effects that its plan allows", async (context) => {
  const options = `authority: { certificate: "ca.crt", key: "ca.key" }, site: "site", data: { gigabytes: 0.002 }`;
  const flags = `flags: ["--pre-vote", "--warning-apply-duration=1s", "--auto-compaction-retention=1h"]`;
  const verdict = await verdictOf(
    context,
    `cluster: etcd({ ${options}, ${flags} }), fault: loseMajority({ survivor: "leader" })`,
    COMPANY_FILES,
  );

  expect(verdict).toMatch(/^PASSED .*: recovered in .* made after the backup \(RPO \w+\)$/m);
  // If a write was acknowledged while the fault was being injected, its loss is listed first.
  expect(verdict).toMatch(
    /Allowed +(?:The restore also discarded .*\n +)?A revision rollback occurred, which the drill allows\.\s+Watches missed \d+ acknowledged/,
  );
  expect(verdict).toContain(
    "12 of 17 commands ran as written (4 adapted for the drill, 1 skipped, 2 failed and tolerated, 8 in parallel).",
  );
});

test.concurrent("names the step and the member's last log line when a step fails over ssh", async (context) => {
  const drill = `cluster: etcd(), fault: kill({ targets: "a-follower", temporary: null }), settings: { convergeWithinMs: 8000 }`;
  const verdict = await verdictOf(context, drill, {
    "runbook.md":
      "```sh\nssh $HEALTHY_NAME\nsystemctl stop etcd\nrm -r /var/lib/etcd/member\nsystemctl start etcd\n```",
    "runbook.plan.yaml":
      "runbook: runbook.md\nvariables: [HEALTHY_NAME]\nsteps: [{ block: ssh, on: workstation, name: Wipe }]",
  });

  expect(verdict).toMatch(/exit 1 on workstation/);
  expect(verdict).toContain("5 | systemctl start etcd");
  expect(verdict).toMatch(/etcd does not start on n\d[^]*has already been bootstrapped/);
});

test.concurrent.for(["kill", "pause"])("passes after a temporary %s of a machine", async (name, context) => {
  const fault = `${name}({ targets: "leader", machine: true, temporary: { forMs: 5000 } })`;
  expect(await verdictOf(context, `cluster: etcd(), fault: ${fault}, runbook: null`, {})).toMatch(/^PASSED /m);
});

test.concurrent("passes without a runbook after a power cut", async (context) => {
  expect(await verdictOf(context, "cluster: etcd(), fault: powerCut(), runbook: null", {})).toMatch(/^PASSED /m);
});

test.concurrent("reports a broken drill when a verify check fails before the fault", async (context) => {
  const fault = `kill({ targets: "one", temporary: { forMs: 1000 } })`;
  const verify = `[{ name: "never", run: "echo no shop; false", within: "1s" }]`;
  const verdict = await verdictOf(context, `cluster: etcd(), fault: ${fault}, runbook: null, verify: ${verify}`, {});

  expect(verdict).toMatch(/^BROKEN [^]*"never" already fails on the healthy cluster.*exit 1 on workstation: no shop/m);
});
