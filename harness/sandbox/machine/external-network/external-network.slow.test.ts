import { expect, test } from "vitest";
import { verdictOf } from "../../../../fixtures/helpers/live/own-drill.ts";
import { siteFiles } from "../../../../fixtures/helpers/sites/site-files.ts";

const FAULT = `fault: kill({ targets: "all", temporary: null })`;

test("does not blame a script whose webhook was blocked", async (context) => {
  const script = "#!/bin/bash\nset -e\ncurl hooks.example.test\nssh n1 systemctl start etcd\n";

  const verdict = await verdictOf(context, `cluster: etcd({ members: 1 }), ${FAULT}, runbook: "restore.sh"`, {
    "restore.sh": script,
  });

  expect(verdict).toMatch(/^BROKEN [^]*to hooks.example.test\.[^]*skip\s+the\s+command/m);
  expect(verdict).not.toContain("allowOutside");
});

test("does not blame a Markdown step whose request to an address was blocked", async (context) => {
  const cluster = `etcd({ site: "site" })`;

  const verdict = await verdictOf(context, `cluster: ${cluster}, ${FAULT}`, {
    ...siteFiles({ members: 1, files: { "/opt/notify.sh": "curl --silent 203.0.113.7:8080" } }),
    "runbook.md": "# Restore\n```sh\nbash /opt/notify.sh\nsystemctl start etcd\n```\n",
    "runbook.plan.yaml": "runbook: runbook.md\nsteps: [{ block: notify, on: n1 }]",
  });

  expect(verdict).toMatch(/^BROKEN [^]*to 203.0.113.7:8080\.[^]*skip\s+the\s+command/m);
});

/** Not every host has ping(8). This sends an echo request, and waits for the refusal. */
const PING = `perl -MSocket -e 'socket S, AF_INET, SOCK_RAW, 1; alarm 5;
    send S, pack("C2 n x4", 8, 0, 0xf7ff), 0, pack_sockaddr_in(0, inet_aton("203.0.113.7")); recv S, $_, 99, 0; exit 1'`;

test.for([
  ["ping", PING, "203.0.113.7"],
  ["name without a dot", "curl http://bastion", "bastion"],
])("does not blame a script whose %s was blocked", async ([, command, destination], context) => {
  const script = `#!/bin/bash\nset -e\n${command}\n`;

  const verdict = await verdictOf(context, `cluster: etcd({ members: 1 }), ${FAULT}, runbook: "restore.sh"`, {
    "restore.sh": script,
  });

  expect(verdict).toMatch(new RegExp(`^BROKEN [^]*to\\s+${destination}\\.`, "m"));
});
