/** Captures machines that stand for production, with a runbook that says what to look for. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import {
  captureInto,
  expectUntouched,
  runOn,
  startHosts,
  type Captured,
} from "../../../../fixtures/helpers/sites/capture-cluster.ts";
import { readFiles } from "../../../../fixtures/helpers/sites/read-files.ts";
import { writeFiles } from "../../../../fixtures/helpers/sites/write-files.ts";

const SITE = readFiles(join(import.meta.dirname, "../../../../fixtures/data/sites/flags"));
const CERT = "/etc/operator/client.pem";
const KEY = "/etc/operator/client-key.pem";
const TEMPLATE = "/srv/templates/member.env";
const PAGER = "/opt/bin/page";

const PREPARE = `
  mkdir -p /etc/operator /srv/templates /opt/bin
  echo CANARY | tee ${CERT} ${KEY} ${TEMPLATE}
  printf '#!/bin/sh\\ntouch /etc/CANARY\\n' | install /dev/stdin ${PAGER}
  printf '[Service]\\nType=oneshot\\nExecStart=${PAGER}\\n' >/etc/systemd/system/nightly.service
  printf '[Service]\\nExecStart=/bin/sleep infinity\\n' >/etc/systemd/system/exporter.service
  systemctl daemon-reload
  systemctl start exporter`;

const RUNBOOK = `# Restore

~~~sh
ssh ops@db1 sudo systemctl stop exporter
ssh guest@db1 cat /etc/retired/cluster.env
etcdctl --cert ${CERT} --key ${KEY} member list
sed -i s/new/existing/ ${TEMPLATE}
systemctl start nightly
systemctl stop haproxy
sudo -u alice vault status
${PAGER} restored
cat '/etc/$(touch /etc/crafted)' "/etc/a';touch /etc/crafted;'" '/etc/\`${PAGER}\`'
~~~
`;

test("completes the site from a runbook, and neither reads nor runs what it names", async (context) => {
  const users = "users: { ops: { sudo: true }, guest: {} }\n";
  await using hosts = await startHosts(context, { ...SITE, "site.yaml": SITE["site.yaml"] + users });
  const [first] = hosts.cluster.nodes;
  assert.ok(first !== undefined);
  await runOn(first.machine, PREPARE);

  const project = writeFiles({ "restore.md": RUNBOOK });
  const capture = async (): Promise<Captured> =>
    captureInto(project, [...hosts.names, "--runbook", "restore.md"], hosts.environment);
  const watched = { dataDir: first.dataDir, secrets: [CERT, KEY, TEMPLATE, PAGER] };
  const { files, output, sent } = await expectUntouched(first.machine, watched, capture);

  const site = parse(files["site.yaml"] ?? "");
  expect(site.users).toEqual({ ops: { sudo: true }, guest: {} });
  expect(site.certificates).toEqual([{ cert: CERT, key: KEY, usage: "client", on: ["db1"] }]);
  expect(site.stubs).toBeUndefined();

  expect(output).toContain("out of date:\n  restore.md:5: /etc/retired/cluster.env was not found on db1.\n\n");
  for (const name of ["haproxy.service", "alice", "vault"]) expect(output).toContain(`${name} was not found`);
  expect(sent + output + Object.values(files).join()).not.toMatch(/CANARY|crafted/);

  expect((await capture()).files).toEqual(files);
});
