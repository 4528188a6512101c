import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { setUpCommandLine } from "../../../fixtures/workers/command-line.ts";
import { FAULT_TYPES, faultType } from "../../drill/fault/fault-type.ts";
import { noFault } from "../../drill/fault/index.ts";

const { drillbook, terminal } = setUpCommandLine([]);
const at = (name: string): string => join(terminal().cwd, name);
const sh = (text: string): string => `\n\`\`\`sh\n${text}\n\`\`\`\n`;
const contentOf = (name: string): string => readFileSync(at(name), "utf8");

function write(name: string, text: string): void {
  mkdirSync(dirname(at(name)), { recursive: true });
  writeFileSync(at(name), text);
}

const SNAPSHOT = ["--backup=snapshot", "--backup-hosts=n1", "--backup-path=/b/a.db"];
const SAVE = "etcdctl snapshot save /b/a.db";
const RESTORE = "etcdutl snapshot restore /b/a.db";

test("drafts a kubeadm restore that leaves nothing open, and shows the line that tells the platform", async () => {
  const copy = sh('etcdctl snapshot save "/b/etcd-$(date +%s).db"');
  const repair = sh("etcdutl snapshot restore /b/etcd-<TIME>.db\nmv etcd.yaml /etc/kubernetes/manifests/");
  write(
    "r.md",
    `# Our only control plane\n## Make a copy\nOn the master:${copy}## The data is damaged\nOn the master:${repair}${sh("kubectl get ns")}`,
  );

  expect(await drillbook("init", "r.md", "--fault=all-corrupt", "--backup=5")).toBe(0);

  expect(terminal().out()).toMatch(/Platform: kind.*\n.*:11:/);
  expect(contentOf("drills/r/drill.ts")).toMatch(/controlPlanes: 1[^]*rpo: "1h"/);
  expect(terminal().out()).toMatch(
    /Before the fault[^]*on master-0\n +5 +etcdctl[^]*ls -t \/b\/etcd-\*\.db[^]*retry: 2m/,
  );
  expect(await drillbook("read", "r.md", "--accept")).toBe(0);
});

test("does not call a given disaster open if the platform is open", async () => {
  write("r.md", sh("true"));

  expect(await drillbook("init", "r.md", "--fault=member-corrupt")).toBe(3);
  expect(terminal().out()).toContain("Disaster: member-corrupt.");
});

test("lists only the runbook's prose as text to confirm", async () => {
  write("r.md", `# R\n\nThis is slow.\n\n<a id="repair"></a>\n\n## Repair${sh("sync")}`);

  await drillbook("init", "r.md", "--platform=etcd", "--fault=member-corrupt", "--backup=none");

  expect(terminal().out()).toContain(
    "\nYou have not confirmed the plan yet. If any of this text describes a step, check that the plan includes that step:\n  r.md:3: This is slow.\n\n",
  );
});

test("says how to drill a section that the draft skips", async () => {
  write("r.md", `# R\n## Repair${sh("sync")}## Troubleshooting${sh("ls")}`);

  await drillbook("init", "r.md", "--platform=etcd", "--fault=member-corrupt", "--backup=none");

  expect(terminal().out()).toMatch(/Skipped sections: "Troubleshooting"\.\n.*init "r\.md#HEADING"/);
});

test("needs --fault and --backup even if the runbook states both", async () => {
  write("r.md", `# Quorum is lost\n## Backups${sh(SAVE)}## Restore${sh(RESTORE)}`);

  expect(await drillbook("init", "r.md", "--platform=etcd")).toBe(3);
  expect(terminal().out()).toMatch(/Disaster: unresolved[^]*Backup: unresolved.*\n +--backup 4 /);
});

test.each([
  ["true", "--platform etcd"],
  ["systemctl stop etcd", "--fault quorum-loss"],
  [`tar xf a.tar\n${RESTORE}`, "--backup snapshot"],
  ["kubeadm init", "--control-planes 3"],
])("writes nothing for %j, and offers %s", async (commands, answer) => {
  write("r.md", sh(commands));
  const files = readdirSync(at(""));

  expect(await drillbook("init", "r.md")).toBe(3);
  expect(terminal().out()).toContain(answer);
  expect(readdirSync(at(""))).toEqual(files);
});

test.each([
  ["--fault=quorum-los", "Did you mean quorum-loss?"],
  ["--fault=disk-full", 'unknown value "disk-full"'],
  ["--fault=all-machines-lost --backup=snapshot", 'unknown value "snapshot"'],
  ["--fault=quorum-loss --backup=none --rto=soon", "--rto: Expected a duration"],
  ["--fault=volume-lost --backup=snapshot", 'unknown value "snapshot"'],
  ["--fault=all-corrupt --backup=snapshot --backup-hosts=mastr-0", "Did you mean master-0?"],
  ["--fault=all-corrupt --backup=snapshot --backup-path=/b/$(id)", "--backup-path: Expected"],
  ["--fault=all-corrupt --backup=none --backup-path=/b/a.db", "only works with --backup snapshot"],
  ["--backup=99", 'unknown value "99"'],
  ["--fault=quorum-loss --control-planes=1", "needs 3"],
])("refuses %s on kind", async (flags, message) => {
  write("r.md", sh("kubeadm init"));

  expect(await drillbook("init", "r.md", ...flags.split(" "))).toBe(2);
  expect(terminal().err()).toContain(message);
});

test("writes the given objectives, and does not raise an RPO that the backup cannot meet", async () => {
  write("r.md", `On n1:${sh(RESTORE)}`);

  await drillbook("init", "r.md", "--platform=etcd", "--fault=all-data-lost", ...SNAPSHOT, "--rto=15m", "--rpo=0s");

  expect(contentOf("drills/r/drill.ts")).toContain('objectives: { rto: "15m", rpo: "0s" }');
  expect(terminal().out()).toContain("RPO is 0s");
});

describe("a page with several procedures", () => {
  const backup = `## Backups\nOn n1:${sh(SAVE)}`;
  const quorum = `## Quorum is lost\n### Restore\nOn n1:${sh(`${RESTORE}\nsystemctl start etcd`)}`;
  const printer = `## The printer is stuck\n### Restore\nOn n2:${sh("rm -r /var/spool/cups")}`;
  const quota = `## NOSPACE alarm\nOn n3:${sh("etcdctl defrag")}`;

  test("drafts the named section, with the page's backup", async () => {
    write("ops.md", `# Operations\n${backup}${printer}${quorum}`);

    expect(await drillbook("init", "ops.md#quorum-is-lost", "--fault=quorum-loss", "--backup=5")).toBe(0);

    expect(contentOf("ops.plan.yaml")).toMatch(/before:\n.*snapshot save.*\nsteps:\n.*snapshot restore.*\nskip:/);
    expect(await drillbook("read", "ops.md", "--accept")).toBe(0);
  });

  test("lists the sections until one is named", async () => {
    write("ops.md", `# Operations\n${quorum}${quota}`);

    expect(await drillbook("init", "ops.md")).toBe(3);
    expect(terminal().out()).toContain("ops.md#nospace-alarm");
    expect(existsSync(at("drills"))).toBe(false);

    expect(
      await drillbook("init", "ops.md#nospace-alarm", "--platform=etcd", "--fault=quota-full", "--backup=none"),
    ).toBe(0);
    expect(contentOf("ops.plan.yaml")).not.toContain("snapshot restore");
  });

  test("gives a second section its own drill and plan", async () => {
    write("ops.md", `# Operations\n${quorum}${quota}`);

    await drillbook("init", "ops.md#quorum-is-lost", "--fault=quorum-loss", ...SNAPSHOT);
    await drillbook("init", "ops.md#NOSPACE alarm", "--platform=etcd", "--fault=quota-full", "--backup=none");
    await drillbook("init", "ops.md#quorum-is-lost");

    expect(readdirSync(at("drills"))).toEqual(["ops", "ops-nospace-alarm"]);
    expect(contentOf("drills/ops-nospace-alarm/drill.ts")).toContain("ops.nospace-alarm.plan.yaml");
    expect(await drillbook("read", "ops.nospace-alarm.plan.yaml", "--accept")).toBe(0);
  });

  test("takes steps that mention the failure state for one procedure", async () => {
    write("ops.md", `# Ops\n## Confirm that quorum is lost${sh("ls")}## Remove the failed member${sh("rm a")}`);

    await drillbook("init", "ops.md", "--platform=etcd");

    expect(terminal().out()).not.toContain("Section:");
  });

  test("refuses a heading that the page lacks", async () => {
    write("ops.md", quorum);

    expect(await drillbook("init", "ops.md#quorum-lost")).toBe(2);
    expect(terminal().err()).toContain("quorum-is-lost");
  });
});

describe("a backup of dqlite", () => {
  const pack = "sudo tar czf /b/a.tgz -C /var/snap/microk8s/current/var/kubernetes backend";

  test.each([
    ["sudo microk8s dbctl backup -o /b/a", "microk8s dbctl restore /b/a.tar.gz"],
    ["microk8s.dbctl --debug backup -o /b/a", "microk8s.dbctl restore /b/a.tar.gz"],
    [pack, "tar xzpf /b/a.tgz"],
    ["tar --create -f /b/a.tar backend/", "tar -C /a -xf /b/a.tar backend/"],
  ])("runs %j before the fault, and %j after it", async (save, restore) => {
    write("r.md", `# R\n## Datastore\n### Backup${sh("sync")}${sh(save)}### Restore${sh(restore)}`);

    expect(await drillbook("init", "r.md", "--platform=microk8s", "--fault=all-data-lost", "--backup=9")).toBe(0);
    expect(contentOf("r.plan.yaml")).toMatch(/before:\n.*sync.*\n.*backup: true.*\nsteps:\n.*block/);
  });

  test.each([
    [pack, true],
    ["tar czf /b/a.tgz -C /var/snap/microk8s/current certs", false],
    ["tar tf /b/a.tgz --exclude=cache backend", false],
    ["echo microk8s dbctl backup", false],
  ])("offers %j as the backup: %s", async (command, isOffered) => {
    write("r.md", `# R\n## Backup${sh(command)}## Repair${sh("tar xf /b/a.tgz")}`);

    expect(await drillbook("init", "r.md", "--platform=microk8s", "--fault=majority-machines-lost")).toBe(3);
    expect(terminal().out().includes("--backup 4")).toBe(isOffered);
  });
});

test("offers the disaster of a new fault in its group", async () => {
  faultType(
    "flood",
    { requires: [], options: {}, disasters: [{ name: "flooded", title: "Water", scope: "majority" }] },
    () => noFault,
  );
  onTestFinished(() => void FAULT_TYPES.delete("flood"));
  write("r.md", sh("systemctl stop etcd"));

  await drillbook("init", "r.md");

  expect(terminal().out()).toMatch(/most members:\n +--fault flooded +Water/);
});

test("drafts an application for a runbook that restores a dump", async () => {
  const dump = sh("kubectl -n billing exec db-0 -- pg_dump app >/tmp/app.sql");
  const restore = sh("kubectl -n billing exec -i db-0 -- psql app </tmp/app.sql");
  write(
    "r.md",
    `# The database is lost\n## Backup\nOn the workstation:${dump}## Restore\nOn the workstation:${restore}`,
  );

  expect(await drillbook("init", "r.md", "--fault=volume-lost", "--backup=5"), terminal().out()).toBe(0);

  expect(contentOf("drills/r/drill.ts")).toMatch(/application: \{\s+name: "billing"[^]*loseVolume\("billing\/data"\)/);
  expect(parse(contentOf("r.plan.yaml"))).toMatchObject({
    before: [{ backup: true }],
    steps: [{ on: "the workstation" }],
  });
});

describe("with a runbook for any database", () => {
  const save = sh("kubectl -n wiki exec wiki-0 -- sqlite3 /data/db .dump >dump");
  const upload = sh("rclone copy dump s3:backups");
  const restore = sh("kubectl -n wiki exec -i wiki-0 -- sqlite3 /data/db <dump");

  test("proposes kind, and asks which block is the backup", async () => {
    write("r.md", `# Wiki\n## Backup${save}## Restore${restore}`);

    expect(await drillbook("init", "r.md")).toBe(3);
    expect(terminal().out()).toMatch(/Platform: kind[^]*--fault volume-lost[^]*--backup 4 [^]*--backup 8 /);
  });

  test.each([
    { layout: "two sections", text: `# Wiki\n## Nightly${save}${upload}## Repair${restore}`, backupBlocks: 2 },
    { layout: "one section", text: `# Wiki\n## Steps${save}${restore}`, backupBlocks: 1 },
    { layout: "no section", text: `# Wiki\n${save}${restore}`, backupBlocks: 1 },
  ])("runs only the backup before the fault if the page has $layout", async ({ backupBlocks, text }) => {
    write("r.md", text);

    await drillbook("init", "r.md", "--fault=namespace-deleted", "--backup=4");

    const plan = parse(contentOf("r.plan.yaml"));
    expect(plan.before).toHaveLength(backupBlocks);
    expect(plan.steps).toHaveLength(1);
    expect(contentOf("drills/r/drill.ts")).toMatch(/application: \{\s+name: "wiki"/);
  });
});

test("drafts an application for a script that restores a namespace with Velero", async () => {
  write("r.sh", "velero restore create --from-backup b --include-namespaces=wiki");
  write("b.sh", "true");

  await drillbook("init", "r.sh", "--fault=namespace-deleted", "--backup=b.sh");

  expect(contentOf("drills/r/drill.ts")).toMatch(/application: \{[^]*deleteNamespace\("wiki"\)/);
});

test("drafts an application for a script that restores into a new cluster", async () => {
  write("r.sh", "velero install\nvelero restore create --from-backup b");
  write("b.sh", "true");

  await drillbook("init", "r.sh", "--fault=cluster-lost", "--backup=b.sh");

  expect(contentOf("drills/r/drill.ts")).toMatch(/Velero's images[^]*application: \{[^]*loseCluster\(\)/);
});

test.each([
  ["ops/r.sh", "./ops/lib.sh", "ops/lib.sh", ".."],
  ["ops/r.sh", "./lib.sh", "ops/lib.sh", undefined],
  ["ops/plays/r.yml", "- hosts: all", "ansible.cfg", "../.."],
  ["ops/r.yml", "- hosts: all", "roles/a/tasks/main.yml", ".."],
  ["ops/r.yml", "- hosts: all", "ops/ansible.cfg", undefined],
])("gives %s with %j and %s the cwd %s", async (file, text, otherFile, cwd) => {
  write(file, text);
  write(otherFile, "");

  await drillbook("init", file, "--platform=etcd", "--fault=all-killed", "--backup=none");

  expect(/cwd: "(.*?)"/.exec(contentOf("drills/r/drill.ts"))?.[1]).toBe(cwd);
});

test("marks the block that --backup names, among several that save", async () => {
  write("r.md", `# R\n## Backup${sh("etcdctl snapshot save /b/trial.db")}${sh(SAVE)}## Restore${sh(RESTORE)}`);

  await drillbook("init", "r.md", "--platform=etcd", "--fault=all-data-lost", "--backup=8");

  expect(contentOf("r.plan.yaml")).toMatch(/a\.db.*backup: true/);
});

test.each([
  "$ etcdctl snapshot save --help\nUSAGE:\n  etcdctl snapshot save <file>",
  "etcdutl snapshot restore -h",
  "velero backup create --help",
])("takes %j for no backup and no restore", async (command) => {
  write("r.md", sh(command) + sh("tar xf a.tar"));

  await drillbook("init", "r.md", "--platform=etcd", "--fault=all-data-lost");

  expect(terminal().out()).toContain("Backup: unresolved");
  expect(terminal().out()).not.toMatch(/--backup \d/);
});

test("drafts steps for Velero's commands in fences without a language", async () => {
  const page = `# R\n## Backup${sh("velero backup create b")}## Restore${sh("velero restore create --from-backup b")}`;
  write("r.md", page.replaceAll("```sh", "```"));

  await drillbook("init", "r.md", "--fault=cluster-lost", "--backup=4");

  expect(contentOf("r.plan.yaml")).toContain("backup: true");
  expect(contentOf("r.plan.yaml")).not.toContain("sample output");
});

describe("the backup", () => {
  const flags = ["--platform=etcd", "--fault=all-data-lost"];

  test.each([[[]], [["--backup-hosts=n1"]], [["--backup-path=/b/a.db"]]])(
    "needs its hosts and its path, not only %j",
    async (given) => {
      write("r.md", `On each node:${sh(RESTORE)}`);

      expect(await drillbook("init", "r.md", ...flags, "--backup=snapshot", ...given)).toBe(3);
      expect(existsSync(at("drills"))).toBe(false);
    },
  );

  test("stays on its host if the runbook forgets to copy it", async () => {
    write("r.md", `On etcd-1:${sh("sync")}On each node:${sh(RESTORE)}`);

    await drillbook("init", "r.md", ...flags, "--backup=snapshot", "--backup-hosts=etcd-1", "--backup-path=/b/a.db");

    expect(parse(contentOf("r.plan.yaml")).before).toEqual([{ snapshot: "/b/a.db", on: "etcd-1" }]);
    expect(await drillbook("read", "r.md", "--accept")).toBe(3);
    expect(terminal().out()).toContain("no step copies it");
  });

  test("can be the team's CronJob", async () => {
    write("r.md", sh("kubectl -n wiki apply -f restore-job.yaml"));

    await drillbook("init", "r.md", "--platform=kind", "--fault=volume-lost", "--backup=wiki/cronjob/dump");

    expect(parse(contentOf("r.plan.yaml")).before).toEqual([
      {
        run: expect.stringContaining("-n wiki create job drill-backup --from=cronjob/dump"),
        on: "workstation",
        backup: true,
      },
    ]);
  });

  test("can be the team's systemd unit", async () => {
    cpSync(join(import.meta.dirname, "../../../fixtures/sites/debian"), at("site"), { recursive: true });
    write("r.md", `On deb1:${sh("sync")}`);

    await drillbook("init", "r.md", ...flags, "--backup=kv-backup.service", "--backup-hosts=deb2");

    expect(parse(contentOf("r.plan.yaml")).before).toEqual([
      { run: expect.stringMatching(/^systemctl start kv-backup.service /), on: "deb2", backup: true },
    ]);
  });
});

test("writes objectives that load, in whatever unit they are given", async () => {
  write("r.sh", "systemctl start etcd");

  expect(await drillbook("init", "r.sh", "--fault=all-killed", "--backup=none", "--rto=15 minutes", "--rpo=1d")).toBe(
    0,
  );
  expect(contentOf("drills/r/drill.ts")).toContain('rto: "15m", rpo: "24h"');
});

test("does not ask for the machine in a cluster of one", async () => {
  write("r.md", sh("systemctl restart kubelet") + sh("kubectl get nodes"));

  await drillbook("init", "r.md", "--platform=kind", "--fault=all-corrupt", "--backup=none", "--control-planes=1");

  expect(await drillbook("read", "r.md", "--accept")).toBe(0);
});

test("takes no host, address or path of the machines from the runbook", async () => {
  write("r.sh", `. /etc/default/etcd\n${RESTORE} --data-dir /srv/etcd --initial-cluster db1=https://10.0.0.1:2380`);

  await drillbook("init", "r.sh", "--platform=etcd", "--fault=all-data-lost", ...SNAPSHOT);

  expect(contentOf("drills/r/drill.ts")).toContain("cluster: etcd({ members: 3 }),");
  expect(terminal().out()).toContain("10.0.0.1");
});

describe("the machines", () => {
  const flags = ["--platform=etcd", "--fault=all-killed", "--backup=none"];

  function writeSite(folder: string, layout = "debian"): void {
    cpSync(join(import.meta.dirname, "../../../fixtures/sites", layout), at(folder), { recursive: true });
  }

  test.each([
    ["site", [], '{ site: "../../site" }', "deb1"],
    ["site", ["--site=defaults", "--cluster-version=v3.6.14"], '{ members: 3, version: "3.6.14" }', "n1"],
    ["ops/prod", ["--site=ops/prod"], '{ site: "../../ops/prod" }', "deb1"],
    ["ops/prod", [], "{ members: 3 }", "n1"],
  ])("come with a site in %s and %j from etcd(%s)", async (folder, siteFlags, options, firstMember) => {
    writeSite(folder);
    write("r.sh", "true");

    expect(await drillbook("init", "r.sh", ...flags, ...siteFlags), terminal().err()).toBe(0);

    expect(contentOf("drills/r/drill.ts")).toContain(`cluster: etcd(${options}),`);
    expect(contentOf("drills/r/drill.ts")).toContain(`on: "${firstMember}"`);
  });

  test.each([
    ["true", [], "Platform: etcd, from your site"],
    ["true", ["--site=other"], "Platform: kind, from your site"],
    ["true", ["--site=defaults"], "Platform: unresolved"],
    ["microk8s stop", [], "Platform: microk8s"],
  ])("settle the platform of %j with %j as %j", async (text, siteFlags, printed) => {
    writeSite("site");
    write("other/site.yaml", "versions: { kubernetes: 1.34.4 }\nhosts: { cp: {} }");
    write("r.sh", text);

    await drillbook("init", "r.sh", ...siteFlags);

    expect(terminal().out()).toContain(printed);
  });

  test("of kind come from the site, whatever the runbook says of control planes", async () => {
    write("site/site.yaml", "versions: { kubernetes: 1.34.4 }\nhosts: { cp: {} }");
    write("r.sh", "# On all three masters\ntrue");

    expect(await drillbook("init", "r.sh", "--platform=kind", "--fault=quorum-loss")).toBe(2);
    expect(await drillbook("init", "r.sh", "--platform=kind", "--fault=all-corrupt", "--backup=none")).toBe(0);

    expect(contentOf("drills/r/drill.ts")).toContain('cluster: kind({ site: "../../site" }),');
    expect(terminal().out()).toContain("Kubernetes 1.34.4, from your site");
  });

  test.each([
    ["--site=missing", "missing/site.yaml"],
    ["--cluster-version=3.5", "expected a full version"],
  ])("cannot be chosen with %s", async (flag, message) => {
    write("r.sh", "true");

    expect(await drillbook("init", "r.sh", ...flags, flag)).toBe(2);
    expect(terminal().err()).toContain(message);
    expect(existsSync(at("drills"))).toBe(false);
  });

  test("of a site get a draft that translates no stale host, path or URL", async () => {
    writeSite("site", "flags");
    const stale = "rm -rf /var/lib/etcd\netcdctl --endpoints http://192.0.2.21:2379 endpoint health";
    write("r.md", `On db-1:${sh("true")}On 192.0.2.22:${sh("true")}On 192.0.2.99:${sh(stale)}`);

    await drillbook("init", "r.md", ...flags);

    const { machines, variables } = parse(contentOf("r.plan.yaml")) as Record<string, object | undefined>;
    expect(machines).toEqual({ "db-1": "?", "192.0.2.22": "db2", "192.0.2.99": "?" });
    expect(variables).toBeUndefined();
  });
});

test("refuses to choose again for a drill that exists", async () => {
  write("r.sh", "systemctl start etcd");

  expect(await drillbook("init", "r.sh", "--fault=all-killed", "--backup=none")).toBe(0);
  expect(await drillbook("init", "r.sh", "--fault=member-killed")).toBe(2);
});

test("names a role's drill after the role", async () => {
  write("roles/etcd_rescue/tasks/main.yml", "- service: name=etcd state=started\n");

  await drillbook("init", "roles/etcd_rescue/tasks/main.yml", "--fault=all-killed", "--backup=none");

  expect(readdirSync(at("drills"))).toEqual(["etcd-rescue"]);
});

test.each([
  ["r.md", sh(`systemctl stop k3s\n${RESTORE}`), "k3s"],
  ["r.md", sh(`talosctl bootstrap\n${RESTORE}`), "Talos"],
  ["r.md", sh(`helm rollback my-etcd 1\n${RESTORE}`), "a Helm chart"],
  ["r.sh", `docker-compose down\n${RESTORE}`, "Docker Compose"],
  ["r.yml", `- hosts: all\n  tasks:\n  - service: { name: rke2-server }\n  - command: ${RESTORE}`, "RKE2"],
])("refuses %s with %j in init and read, and still gives notes", async (file, text, platform) => {
  write(file, text);
  const files = readdirSync(at(""));

  expect(await drillbook("init", file)).toBe(2);
  expect(await drillbook("read", file, "--write")).toBe(2);
  expect(await drillbook("read", file, "--fail-on=error")).toBe(0);

  expect(terminal().err()).toContain(`${platform}, which cannot be drilled`);
  expect(terminal().out()).toContain(`${platform}, which cannot be drilled`);
  expect(terminal().out()).toContain("[no-revision-bump]");
  expect(readdirSync(at(""))).toEqual(files);
});

test("refuses reStructuredText", async () => {
  write("r.rst", "Title\n~~~~~\n");

  expect(await drillbook("init", "r.rst")).toBe(2);
  expect(existsSync(at("drills"))).toBe(false);
});

describe("a plan that cannot make sense", () => {
  const save = { block: "save", on: "master-0" };
  const restore = { block: "restore", on: "master-0" };
  const sound = { before: [{ ...save, backup: true }], steps: [restore], promises: { rpo: "1h" } };

  test.each([
    [{ steps: [save, restore] }, "that the fault has destroyed"],
    [{ ...sound, promises: {} }, "RPO is 0s"],
    [{ ...sound, promises: { rpo: "0m" } }, "RPO is 0s"],
    [{ before: [save], steps: [restore] }, "Which entry takes the backup?"],
    [{ steps: [{ block: "save", skip: "why" }, restore] }, "No step saves this snapshot."],
    [{ ...sound, values: { "restore /b/a.db": "restore /b/other.db" } }, "No step provides /b/other.db."],
    [{ ...sound, steps: [{ ...restore, retry: "1m" }] }, 'requires "readOnly: true"'],
    [{ ...sound, steps: [{ ...restore, run: "./a.sh", readOnly: true, retry: "1m" }] }, "not allowed for a script"],
    [
      { ...sound, before: [{ snapshot: "/b/a.db", on: "master-0" }], steps: [{ ...save, mayFail: true }, restore] },
      "To run the drill:",
    ],
    [sound, "To run the drill:"],
  ])("answers %j with %j", async (plan, message) => {
    write("r.md", sh(SAVE) + sh(RESTORE));
    await drillbook("init", "r.md", "--platform=kind", "--fault=all-corrupt", "--backup=none", "--control-planes=1");
    write("r.plan.yaml", JSON.stringify({ runbook: "r.md", ...plan }));
    const printedByInit = terminal().out().length;

    await drillbook("read", "r.md", "--accept");

    expect(terminal().out().slice(printedByInit)).toContain(message);
  });

  test.each([
    ["all-data-lost", 3],
    ["quorum-loss", 0],
  ])("reads a script that saves its snapshot after %s with the exit code %i", async (fault, exitCode) => {
    write("r.sh", `${SAVE}\n${RESTORE}`);
    await drillbook("init", "r.sh", "--platform=etcd", `--fault=${fault}`, "--backup=none");

    expect(await drillbook("read", "r.sh")).toBe(exitCode);
  });
});
