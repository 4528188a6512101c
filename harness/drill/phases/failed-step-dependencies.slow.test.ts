/** Tests with whole drills what missing-dependencies.slow.test.ts cannot set up: a function, and a site. */
import { expect, test } from "vitest";
import { verdictOf } from "../../../fixtures/helpers/live/own-drill.ts";
import { siteFiles } from "../../../fixtures/helpers/sites/site-files.ts";

const DRILL = `cluster: etcd({ site: "site" }), fault: kill({ targets: "all", temporary: null })`;

test("ends as broken if a function stops on a unit that no machine ever had", async (context) => {
  const runbook = 'async ({ workstation }) => { await workstation.$`ssh n1 systemctl stop ${"proxy"}`; }';

  const verdict = await verdictOf(context, `${DRILL}, runbook: ${runbook}`, siteFiles({ members: 1 }));

  expect(verdict).toMatch(/^BROKEN [^]*needs the unit proxy\.service/m);
});

test("takes its own snapshot despite the site's variables, and fails at a program that is marked absent", async (context) => {
  const fields = {
    hosts: { n1: { address: "192.0.2.1", programs: { etcdutl: "absent" } } },
    variables: {
      ETCDCTL_ENDPOINTS: "https://n1:2379,https://n2:2379",
      ETCDCTL_CACERT: "/none.pem",
      ETCDCTL_USER: "ops",
    },
  };

  const verdict = await verdictOf(context, DRILL, {
    ...siteFiles({ members: 1, fields }),
    "runbook.md": "# Restore\n```sh\netcdutl snapshot status /var/backups/etcd.db\nsystemctl start etcd\n```\n",
    "runbook.plan.yaml": `runbook: runbook.md
promises: { rpo: 1h }
before: [{ snapshot: /var/backups/etcd.db, on: n1 }]
steps: [{ block: etcdutl, on: n1 }]`,
  });

  expect(verdict).toMatch(/^FAILED [^]*Your site marks etcdutl as absent on n1/m);
});

test("ends as broken if a step stops on a disk, which no machine has", async (context) => {
  const runbook = "async ({ workstation }) => { await workstation.$`ssh n1 dd if=/dev/data-disk of=/srv/copy`; }";

  const verdict = await verdictOf(context, `${DRILL}, runbook: ${runbook}`, siteFiles({ members: 1 }));

  expect(verdict).toMatch(/^BROKEN [^]*have no disks or other devices/m);
});

test("ends as broken if a step stops on a system call that would change the host", async (context) => {
  // No driver has the major number 0, so this device would be harmless.
  const runbook = "async ({ workstation }) => { await workstation.$`ssh n1 mknod /srv/disk b 0 1`; }";

  const verdict = await verdictOf(context, `${DRILL}, runbook: ${runbook}`, siteFiles({ members: 1 }));

  expect(verdict).toMatch(/^BROKEN [^]*refused .?mknod \/srv\/disk b 0 1.?, because it would reach the disks/m);
});
