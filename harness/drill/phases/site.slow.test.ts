/** Tests the features of a site that work on every platform, on plain machines. */
import { expect, test } from "vitest";
import { startTestCluster } from "../../../fixtures/helpers/live/etcd-cluster.ts";
import { platformProgramsOrSkip, programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { runProject, writeRepository } from "../../../fixtures/helpers/sites/run-project.ts";
import { siteFiles } from "../../../fixtures/helpers/sites/site-files.ts";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { etcd } from "../../index.ts";
import { definePlatform, loadSite } from "../../extend.ts";

function drillWith(fields: string): string {
  return `import { defineDrill, etcd, kill, playbook, script } from "drillbook";
import { definePlatform, loadSite } from "drillbook/extend";
    export default defineDrill({
      title: "own",
      cluster: definePlatform({ ...etcd({ members: 1 }), site: loadSite("../../site", import.meta.dirname) }),
      fault: kill({ targets: "all", temporary: null }),
      ${fields}
    });`;
}

const SITE = `
hosts:
  n1: { aliases: [kv.example.test] }
users:
  ops: { sudo: true, keys: [~/.ssh/production] }
  guest:
stubs:
  - apt-get
  - /opt/bin/page
  - never-called
  - patroni.service
  - patroni.timer
  - patroni.socket
  - https://hooks.example.test/T000/secret
  - http://192.0.2.99:9093
  - https://never.example.test
setup: prepare.sh
`;

const RUNBOOK = `# Restore

\`\`\`sh
tools/check-copy.sh
curl --fail --data text=down https://hooks.example.test/any/path
ssh guest@kv.example.test '! sudo -n true && systemctl is-active patroni && ! systemctl stop patroni && curl --fail 192.0.2.99:9093/silence'
ssh -i ~/.ssh/production -o IdentitiesOnly=yes ops@kv.example.test
test "$(whoami) $NODE_NAME $(sudo printenv SUDO_USER)" = "ops n1 ops"
sudo apt-get install --yes nothing-of-this-name
/opt/bin/page
systemctl is-active patroni patroni.timer patroni.socket
sudo systemctl restart patroni
exit
make restore
\`\`\`
`;

const START = "- { hosts: all, gather_facts: false, become: true, tasks: [{ command: /opt/from-setup/start }] }\n";

const PREPARE = `#!/bin/sh
ssh "$N1_NAME" 'etcdctl endpoint health && mkdir /opt/from-setup'
scp ../tools/start n1:/opt/from-setup/
`;

test("gives Markdown the site's names, users, stubs, setup and tracked files", async (context) => {
  await programsOrSkip(context, "etcd", "sudo", "ansible-playbook");
  const tracked = {
    "site/site.yaml": SITE,
    "site/prepare.sh": PREPARE,
    "drills/own/drill.ts": drillWith(""),
    "drills/own/runbook.md": RUNBOOK,
    "drills/own/runbook.plan.yaml":
      "runbook: runbook.md\nvariables: [NODE_NAME]\nsteps: [{ block: check-copy, on: workstation }]",
    "tools/check-copy.sh": "#!/bin/sh\ngit diff --quiet HEAD && test ! -e .git/hooks && test ! -e .env\n",
    "tools/start": "#!/bin/sh\nsystemctl start etcd\n",
    Makefile: "restore:\n\tansible-playbook --inventory kv.example.test, --user ops start.yml\n",
    "start.yml": `- { hosts: all, gather_facts: false, tasks: [{ package: name=nothing-of-this-name }] }\n${START}`,
  };

  const verdict = await runProject(await writeRepository(tracked, { ".env": "" }), {
    markdown: "drills/own/runbook.md",
  });

  expect(verdict).toMatch(/^PASSED/m);
  expect(verdict).toMatch(/A stub that does nothing replaced .*apt-get/);
  for (const stub of ["/opt/bin/page", "patroni.service", "https://hooks.example.test", "http://192.0.2.99:9093"]) {
    expect(verdict).toContain(stub);
  }
  expect(verdict).not.toMatch(/never-called|never\.example|T000/);
});

test("fails with a hint if a script stops after a stub's empty download", async (context) => {
  await programsOrSkip(context, "etcd");
  const tracked = {
    "site/site.yaml": "hosts: { n1: {} }\nstubs: [https://files.example.test]\n",
    "drills/own/drill.ts": drillWith('runbook: script("restore.sh")'),
    "drills/own/restore.sh":
      "#!/bin/bash\nset -e\ncurl -o /tmp/a.tgz https://files.example.test/a\ngzip -t /tmp/a.tgz\n",
  };

  const verdict = await runProject(await writeRepository(tracked));

  expect(verdict).toMatch(/^FAILED/m);
  expect(verdict).toContain("https://files.example.test returned an empty file for a download");
});

test("runs a playbook at its place in the repository, after a setup that is a playbook", async (context) => {
  await programsOrSkip(context, "etcd", "sudo", "ansible-playbook");
  const copy = "{ src: ../tools/start, dest: /opt/from-setup/, mode: '755' }";
  const tracked = {
    "site/site.yaml": "hosts: { n1: {} }\nsetup: prepare.yml\n",
    "site/prepare.yml": `- { hosts: all, gather_facts: false, tasks: [{ copy: ${copy} }] }\n`,
    "drills/own/drill.ts": drillWith('runbook: playbook("../../plays/restore.yml")'),
    "plays/restore.yml": "- import_playbook: ../shared/start.yml\n",
    "shared/start.yml": START,
    "tools/start": "#!/bin/sh\nsystemctl start etcd\n",
  };

  expect(await runProject(await writeRepository(tracked))).toMatch(/^PASSED/m);
});

test("loads a playbook at the site's repositoryPath, with what the setup has added and changed", async (context) => {
  await programsOrSkip(context, "etcd", "sudo", "ansible-playbook");
  const setup = `#!/bin/sh
install -D start.yml /srv/ops/installer/vendor/start/tasks/main.yml
printf '[members]\\nn1\\n' >../inventory
`;
  const plays = `- { hosts: optional_group, tasks: [] }
- { hosts: members, gather_facts: false, roles: [start] }
`;
  const tracked = {
    "site/site.yaml": "hosts: { n1: {} }\nrepositoryPath: /srv/ops/installer\nsetup: prepare.sh\n",
    "site/prepare.sh": setup,
    "site/start.yml": "- command: systemctl start etcd\n",
    "drills/own/drill.ts": drillWith('runbook: playbook("../../restore.yml", { inventory: "inventory" })'),
    "ansible.cfg": "[defaults]\nroles_path = /srv/ops/installer/vendor\n",
    inventory: "[members]\n",
    "restore.yml": plays,
  };

  expect(await runProject(await writeRepository(tracked))).toMatch(/^PASSED/m);
});

test("is broken before the fault if the setup fails", async (context) => {
  await programsOrSkip(context, "etcd", "sudo");
  const tracked = {
    "site/site.yaml": "hosts: { n1: {} }\nsetup: prepare.sh\n",
    "site/prepare.sh": "echo no licence >&2\nexit 3\n",
    "drills/own/drill.ts": drillWith('runbook: "restore.sh"'),
    "drills/own/restore.sh": "ssh n1 systemctl start etcd\n",
  };

  const verdict = await runProject(await writeRepository(tracked));

  expect(verdict).toMatch(/^BROKEN[^]*site\/prepare\.sh, failed[^]*no licence/m);
});

test("gives a replacement the site's names, users and stubs, also after a reboot", async (context) => {
  const site = loadSite(".", writeFiles({ "site.yaml": SITE, "prepare.sh": "" }));
  const platform = definePlatform({ ...etcd({ members: 1 }), site });
  await using cleanup = new AsyncDisposableStack();
  const programs = await platformProgramsOrSkip(context, platform);
  const { cluster } = await startTestCluster(platform, { cleanup, programs });
  const node = cluster.nodes[0] ?? expect.unreachable();

  await node.machine.deleteMachine("fault");
  await node.machine.installMachine();
  await node.machine.reboot?.([]);
  await node.run("systemctl start multi-user.target");

  await node.run("ssh ops@kv.example.test 'sudo apt-get update && curl --fail https://hooks.example.test'");
  await node.run("curl --fail 192.0.2.99:9093 && systemctl is-active patroni");
  await node.run("ssh ops@kv.example.test systemctl is-active ssh");
  await expect(node.run("ssh hooks.example.test true")).rejects.toThrow("Could not resolve hostname");
});

test.for([
  { users: {}, expected: /^BROKEN[^]*no user "etcd"/m },
  { users: { etcd: {} }, expected: /^PASSED/m },
])("has the user etcd only if a site that runs as root lists it: $users", async ({ expected, users }, context) => {
  await programsOrSkip(context, "etcd", "sudo");
  const tracked = {
    ...siteFiles({ members: 1, user: "root", fields: { users } }),
    "drills/own/drill.ts": `import { defineDrill, etcd, kill } from "drillbook";
      export default defineDrill({
        title: "own",
        cluster: etcd({ site: "../../site" }),
        fault: kill({ targets: "all", temporary: null }),
        runbook: "restore.sh",
      });`,
    "drills/own/restore.sh": "set -e\nssh n1 install -d -o etcd -g etcd /srv/restore\nssh n1 systemctl start etcd\n",
  };

  expect(await runProject(await writeRepository(tracked))).toMatch(expected);
});
