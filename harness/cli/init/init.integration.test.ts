import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { setUpCommandLine } from "../../../fixtures/fakes/workers/command-line.ts";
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

test("writes a skeleton that the user completes, and prints the path of the guide", async () => {
  write("r.md", `# R\n## Make a copy\nOn the master:${sh(SAVE)}## Repair\nOn the master:${sh(RESTORE)}`);

  expect(
    await drillbook("init", "r.md#repair", "--platform=kind", "--members=1", "--fault=all-corrupt", "--backup=5"),
  ).toBe(0);

  expect(contentOf("drills/r/drill.ts")).toMatch(/controlPlanes: 1[^]*rpo: "1h"/);
  expect(parse(contentOf("r.plan.yaml"))).toMatchObject({ before: [{ on: "?", backup: true }], steps: [{ on: "?" }] });
  expect(existsSync(/\S+SKILL\.md/.exec(terminal().out())?.[0] ?? "")).toBe(true);
  expect(await drillbook("read", "r.md", "--accept")).toBe(3);

  write("r.plan.yaml", contentOf("r.plan.yaml").replaceAll('on: "?"', "on: master-0"));
  expect(await drillbook("read", "r.md", "--accept")).toBe(0);
});

describe("the drill's name", () => {
  const flags = ["--platform=etcd", "--fault=all-killed", "--backup=none"];

  test("is a free one without accents, and the next command quotes the file", async () => {
    for (const file of ["Démarrer (v3).md", "old/demarrer-v3.md"]) write(file, sh("sync"));

    await drillbook("init", "Démarrer (v3).md", ...flags);
    expect(terminal().out()).toContain("read 'Démarrer (v3).md' --accept");

    await drillbook("init", "old/demarrer-v3.md", ...flags);
    expect(readdirSync(at("drills"))).toEqual(["demarrer-v3", "demarrer-v3-2"]);
  });

  test("comes from --name, and is found again without it", async () => {
    write("r.md", sh("sync"));

    expect(await drillbook("init", "r.md", "--name=restart", ...flags)).toBe(0);
    expect(await drillbook("init", "r.md")).toBe(0);
    expect(await drillbook("init", "r.md", "--name=restart")).toBe(0);
    expect(await drillbook("init", "r.md", "--name=second", ...flags)).toBe(0);
    expect(readdirSync(at("drills"))).toEqual(["restart", "second"]);
  });

  test.for(["../up", "Two Words", "etcd-quorum-loss"])("is refused as %s before anything is written", async (name) => {
    write("r.md", sh("sync"));

    expect(await drillbook("init", "r.md", `--name=${name}`, ...flags)).toBe(2);
    expect(terminal().err()).toContain("--name: ");
    expect(existsSync(at("drills"))).toBe(false);
  });
});

test("writes the snap's files into the drill, and refuses a snap without its base", async () => {
  write("r.md", sh("microk8s start"));
  for (const file of ["snaps/microk8s.snap", "snaps/core22.snap"]) write(file, "");
  const args = ["init", "r.md", "--platform=microk8s", "--fault=member-killed", "--backup=none"];
  const withSnap = [...args, "--with=snap=snaps/microk8s.snap"];

  expect(await drillbook(...withSnap)).toBe(2);
  expect(terminal().err()).toContain("--with base=FILE");

  expect(await drillbook(...withSnap, "--with=base=snaps/core22.snap")).toBe(0);
  expect(contentOf("drills/r/drill.ts")).toContain(
    'microk8s({ members: 3, snap: "../../snaps/microk8s.snap", base: "../../snaps/core22.snap" })',
  );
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

test("needs --fault and --backup even if the runbook states both", async () => {
  write("r.md", `# Quorum is lost\n## Backups${sh(SAVE)}## Restore${sh(RESTORE)}`);

  expect(await drillbook("init", "r.md#restore", "--platform=etcd")).toBe(3);
  expect(terminal().out()).toMatch(/Disaster: unresolved[^]*Backup: unresolved.*\n +--backup 4 /);
});

test.each([
  [[], "--platform etcd"],
  [["--platform=etcd"], "--fault quorum-loss"],
  [["--platform=etcd"], "--backup snapshot"],
  [["--platform=kind"], "--members 3"],
])("writes nothing with %j, and offers %s", async (flags, answer) => {
  write("r.md", sh("systemctl stop etcd"));
  const files = readdirSync(at(""));

  expect(await drillbook("init", "r.md", ...flags)).toBe(3);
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
  ["--fault=quorum-loss --members=1", "needs 3"],
])("refuses %s on kind", async (flags, message) => {
  write("r.md", sh("kubeadm init"));

  expect(await drillbook("init", "r.md", "--platform=kind", ...flags.split(" "))).toBe(2);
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

  test("plans the named section, with the page's backup", async () => {
    write("ops.md", `# Operations\n${backup}${printer}${quorum}`);

    expect(
      await drillbook("init", "ops.md#quorum-is-lost", "--platform=etcd", "--fault=quorum-loss", "--backup=5"),
    ).toBe(0);

    const { before, skip, steps } = parse(contentOf("ops.plan.yaml"));
    expect({ before, steps }).toMatchObject({ before: [{ block: SAVE }], steps: [{ block: RESTORE }] });
    expect(Object.keys(skip)).toEqual(["The printer is stuck"]);
  });

  test("lists the sections until one is named", async () => {
    write("ops.md", `# Operations\n${quorum}${quota}`);

    expect(await drillbook("init", "ops.md")).toBe(3);
    expect(terminal().out()).toContain("--section nospace-alarm");
    expect(existsSync(at("drills"))).toBe(false);

    expect(
      await drillbook("init", "ops.md#nospace-alarm", "--platform=etcd", "--fault=quota-full", "--backup=none"),
    ).toBe(0);
    expect(contentOf("ops.plan.yaml")).not.toContain("snapshot restore");
  });

  test("gives a second section its own drill and plan", async () => {
    write("ops.md", `# Operations\n${quorum}${quota}`);

    await drillbook("init", "ops.md#quorum-is-lost", "--platform=etcd", "--fault=quorum-loss", ...SNAPSHOT);
    await drillbook("init", "ops.md#NOSPACE alarm", "--platform=etcd", "--fault=quota-full", "--backup=none");
    await drillbook("init", "ops.md#quorum-is-lost");

    expect(readdirSync(at("drills"))).toEqual(["ops", "ops-nospace-alarm"]);
    expect(contentOf("drills/ops-nospace-alarm/drill.ts")).toContain("ops.nospace-alarm.plan.yaml");
    expect(await drillbook("read", "ops.nospace-alarm.plan.yaml")).toBe(3);
    expect(terminal().out()).toContain('Where does "etcdctl defrag"');
  });

  test("offers every section that has commands, and drills several", async () => {
    write(
      "ops.md",
      `# Ops\n## Contacts\nUs.\n## Load a copy:${sh(RESTORE)}## Case 1${sh("date")}## Case 2${sh("sync")}`,
    );

    await drillbook("init", "ops.md");
    expect(
      terminal()
        .out()
        .match(/(?<=--section )[\w-]+(?= )/g),
    ).toEqual(["ops", "load-a-copy", "case-1", "case-2"]);

    const flags = ["--platform=etcd", "--fault=quorum-loss", ...SNAPSHOT];
    await drillbook("init", "ops.md", "--section=case-2", "--section=Load a copy", ...flags);
    expect(parse(contentOf("ops.plan.yaml")).steps).toMatchObject([{ block: RESTORE }, { block: "sync" }]);
  });

  test("tells two sections with the same heading apart", async () => {
    write("ops.md", `# Ops\n## Restart${sh("date")}## Restart${sh("sync")}`);

    await drillbook(
      "init",
      "ops.md#restart-1",
      "--platform=etcd",
      "--members=1",
      "--fault=all-killed",
      "--backup=none",
    );

    expect(parse(contentOf("ops.plan.yaml")).steps).toEqual([{ block: "sync", on: "n1" }]);
    expect(await drillbook("read", "ops.md", "--accept")).toBe(0);
  });

  test("refuses a heading that the page lacks", async () => {
    write("ops.md", quorum);

    expect(await drillbook("init", "ops.md#quorum-lost")).toBe(2);
    expect(terminal().err()).toContain("quorum-is-lost");
  });
});

test.each([
  ["etcd", SAVE],
  ["microk8s", "sudo microk8s dbctl backup -o /b/a"],
  ["microk8s", "tar --create -f /b/a.tar backend/"],
])("offers every block as the backup on %s, and %j first", async (platform, save) => {
  write("r.md", sh("etcdctl snapshot save --help") + sh(save));

  await drillbook("init", "r.md", `--platform=${platform}`, "--fault=all-data-lost");

  expect(
    terminal()
      .out()
      .match(/(?<=--backup )\d+/g),
  ).toEqual(["7", "3"]);
});

test("offers the disaster of a new fault in its group", async () => {
  faultType(
    "flood",
    { requires: [], options: {}, disasters: [{ name: "flooded", title: "Water", scope: "majority" }] },
    () => noFault,
  );
  onTestFinished(() => void FAULT_TYPES.delete("flood"));
  write("r.md", sh("systemctl stop etcd"));

  await drillbook("init", "r.md", "--platform=etcd");

  expect(terminal().out()).toMatch(/most members:\n +--fault flooded +Water/);
});

test.each([
  ["volume-lost", 'loseVolume("app/data")'],
  ["namespace-deleted", 'deleteNamespace("app")'],
  ["cluster-lost", "loseCluster()"],
])("writes an application for the disaster %s, and leaves the machine open", async (fault, call) => {
  write("r.md", sh("kubectl -n billing exec -i db-0 -- psql app </tmp/app.sql"));

  const flags = ["--platform=kind", "--members=1", "--application=yes", "--backup=none"];
  expect(await drillbook("init", "r.md", `--fault=${fault}`, ...flags), terminal().err()).toBe(0);

  expect(contentOf("drills/r/drill.ts")).toContain("application: {");
  expect(contentOf("drills/r/drill.ts")).toContain(call);
  expect(parse(contentOf("r.plan.yaml")).steps).toMatchObject([{ on: "?" }]);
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

  await drillbook("init", "r.md#restore", "--platform=etcd", "--fault=all-data-lost", "--backup=8");

  expect(contentOf("r.plan.yaml")).toMatch(/a\.db.*backup: true/);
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
    write("r.md", sh(RESTORE));

    await drillbook("init", "r.md", ...flags, ...SNAPSHOT);
    write("r.plan.yaml", contentOf("r.plan.yaml").replace('on: "?"', "on: each member"));

    expect(parse(contentOf("r.plan.yaml")).before).toEqual([{ snapshot: "/b/a.db", on: "n1" }]);
    expect(await drillbook("read", "r.md", "--accept")).toBe(3);
    expect(terminal().out()).toContain("no step copies it");
  });

  test("can be the team's CronJob", async () => {
    write("r.md", sh("kubectl -n wiki apply -f restore-job.yaml"));

    await drillbook(
      "init",
      "r.md",
      "--platform=kind",
      "--members=1",
      "--fault=volume-lost",
      "--backup=wiki/cronjob/dump",
    );

    expect(parse(contentOf("r.plan.yaml")).before).toEqual([
      {
        run: expect.stringContaining("-n wiki create job drill-backup --from=cronjob/dump"),
        on: "workstation",
        backup: true,
      },
    ]);
  });

  test("can be the team's systemd unit", async () => {
    cpSync(join(import.meta.dirname, "../../../fixtures/data/sites/debian"), at("site"), { recursive: true });
    write("r.md", `On deb1:${sh("sync")}`);

    await drillbook("init", "r.md", ...flags, "--backup=kv-backup.service", "--backup-hosts=deb2");

    expect(parse(contentOf("r.plan.yaml")).before).toEqual([
      { run: expect.stringMatching(/^systemctl start kv-backup.service /), on: "deb2", backup: true },
    ]);
  });
});

test("writes objectives that load, in whatever unit they are given", async () => {
  write("r.sh", "systemctl start etcd");

  expect(
    await drillbook(
      "init",
      "r.sh",
      "--platform=etcd",
      "--fault=all-killed",
      "--backup=none",
      "--rto=15 minutes",
      "--rpo=1d",
    ),
  ).toBe(0);
  expect(contentOf("drills/r/drill.ts")).toContain('rto: "15m", rpo: "24h"');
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
    cpSync(join(import.meta.dirname, "../../../fixtures/data/sites", layout), at(folder), { recursive: true });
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
    ["true", ["--platform=kind", "--site=other"], "Platform: kind ("],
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

  test("of a site get a skeleton that asks only for the addresses that the site lacks", async () => {
    writeSite("site", "flags");
    write("r.md", sh("ping -c1 192.0.2.22\nping -c1 192.0.2.99"));

    await drillbook("init", "r.md", ...flags);

    expect(parse(contentOf("r.plan.yaml")).values).toEqual({ "192.0.2.99": "?" });
  });
});

test("refuses to choose again for a drill that exists", async () => {
  write("r.sh", "systemctl start etcd");

  expect(await drillbook("init", "r.sh", "--platform=etcd", "--fault=all-killed", "--backup=none")).toBe(0);
  expect(await drillbook("init", "r.sh", "--fault=member-killed")).toBe(2);
});

test("names a role's drill after the role", async () => {
  write("roles/etcd_rescue/tasks/main.yml", "- service: name=etcd state=started\n");

  await drillbook("init", "roles/etcd_rescue/tasks/main.yml", "--platform=etcd", "--fault=all-killed", "--backup=none");

  expect(readdirSync(at("drills"))).toEqual(["etcd-rescue"]);
});

test.each([
  ["r.md", sh(`systemctl stop k3s\n${RESTORE}`), "k3s"],
  ["r.md", sh(`talosctl bootstrap\n${RESTORE}`), "Talos"],
  ["r.sh", `k0s stop\n${RESTORE}`, "k0s"],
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
    await drillbook("init", "r.md", "--platform=kind", "--fault=all-corrupt", "--backup=none", "--members=1");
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
