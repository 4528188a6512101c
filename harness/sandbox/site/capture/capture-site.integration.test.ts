/** Tests how `capture` handles a host's untrusted output. A fake `ssh` that prints a file simulates the host. */
import { chmodSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { readFiles } from "../../../../fixtures/helpers/sites/read-files.ts";
import { writeFiles } from "../../../../fixtures/helpers/sites/write-files.ts";
import { loadSite } from "../load-site.ts";
import { PLACEHOLDER } from "../placeholder.ts";
import { captureSite, type Capture } from "./capture-site.ts";

type Files = Readonly<Record<string, string>>;

const UNIT = "/etc/systemd/system/kv.service";
const DROP_IN = `${UNIT}.d/limits.conf`;
const SETTINGS = "/etc/kv.env";

function answerOf(facts: readonly string[], files: Files = {}): string {
  const fileLines = Object.entries(files).flatMap(([path, text]) => [`file ${path}`, text.replaceAll(/^/gm, "|")]);
  return ["Welcome!", "drillbook capture", ...facts, ...fileLines, "end"].join("\n");
}

function memberAnswer(number: number, files: Files = {}, version = "3.5.21"): string {
  const facts = ["role etcd", `version etcd ${version}`, `name kv-${number}`, `address 203.0.113.${number}`];
  return answerOf(facts, {
    [UNIT]: `[Service]\nEnvironmentFile=${SETTINGS}\nExecStart=/usr/bin/etcd`,
    [SETTINGS]: `ETCD_INITIAL_ADVERTISE_PEER_URLS=https://192.0.2.${number}:2380`,
    ...files,
  });
}

/** The answer of a host whose unit names this path as an environment file. */
function answerNaming(path: string, nameInUnit = path): string {
  return memberAnswer(2, { [DROP_IN]: `[Service]\nEnvironmentFile=-${nameInUnit}`, [path]: "A=1" });
}

function withDatabase(answer: string, bytes: number | string): string {
  return answer.replace(/end$/, `database ${bytes}\nend`);
}

function createProject(siteFiles: Files = {}): {
  readonly root: string;
  readonly site: string;
  readonly capture: (answerByHost: Files) => Promise<Capture>;
} {
  const inSite = Object.entries(siteFiles).map(([path, text]) => [`project/site/${path}`, text]);
  const root = writeFiles({ "project/drillbook.config.json": "{}", ...Object.fromEntries(inSite) });

  const capture = async (answerByHost: Files): Promise<Capture> => {
    const bin = writeFiles({ ssh: '#!/bin/sh\ncat >/dev/null; cat "${0%/*}/$2"', ...answerByHost });
    chmodSync(join(bin, "ssh"), 0o755);

    const environment = { PATH: `${bin}:${process.env["PATH"]}` };
    return captureSite(Object.keys(answerByHost), { folder: "site", cwd: join(root, "project"), environment });
  };
  return { root, site: join(root, "project/site"), capture };
}

test("writes each host's names, its peer address and its files", async () => {
  const { capture, site } = createProject();
  const byName = { [SETTINGS]: "ETCD_INITIAL_ADVERTISE_PEER_URLS=https://peer-2.internal:2380" };

  await capture({ "ops@kv-1.example.com": memberAnswer(1), "198.51.100.2": memberAnswer(2, byName) });

  const files = readFiles(site);
  expect(files["site.yaml"]).toMatch(/^# yaml-language-server: \$schema=.*site\.schema\.json\n/);
  expect(parse(files["site.yaml"] ?? "")).toEqual({
    versions: { etcd: "3.5.21" },
    hosts: {
      "kv-1": { address: "192.0.2.1", aliases: ["kv-1.example.com"] },
      "kv-2": { address: "203.0.113.2", aliases: ["peer-2.internal"] },
    },
  });
  expect(files[`hosts/kv-2${SETTINGS}`]).toBe(`${byName[SETTINGS]}\n`);
});

test("records mount points and program paths, and keeps a mount point that was added by hand", async () => {
  const { capture, site } = createProject({ "site.yaml": "hosts:\n  kv-1: { mounts: [/backups] }\n" });
  const programs = ["etcd /usr/bin/etcd /usr/bin/etcd", "etcdctl /usr/bin/etcdctl /opt/bin/etcdctl", "etcdutl"];
  const answerWith = (mount: string): string => {
    const facts = ["role etcd", `mount ${mount}`, ...programs.map((program) => `program ${program}`)];
    return memberAnswer(1).replace("role etcd", facts.join("\n"));
  };

  await capture({ "kv-1": answerWith("/var") });
  await capture({ "kv-1": answerWith("/var/lib/etcd") });

  expect(parse(readFiles(site)["site.yaml"] ?? "").hosts["kv-1"]).toMatchObject({
    mounts: ["/backups", "/var/lib/etcd"],
    programs: { etcd: "/usr/bin/etcd", etcdctl: ["/opt/bin/etcdctl", "/usr/bin/etcdctl"], etcdutl: "absent" },
  });
});

test("takes no address of the pods' network in place of a reserved one", async () => {
  const { capture, site } = createProject();

  await capture({ w1: answerOf(["role worker", "address 198.18.44.21", "name w1", "address 10.244.1.1"]) });

  expect(parse(readFiles(site)["site.yaml"] ?? "")).toEqual({ hosts: { w1: { role: "worker" } } });
});

test("changes nothing in a second capture, whatever the order of the hosts", async () => {
  const { capture } = createProject();
  const first = { "kv-1.example.com": memberAnswer(1) };
  const second = { "198.51.100.2": memberAnswer(2) };
  await capture({ ...first, ...second });

  expect((await capture({ ...second, ...first })).changes).toEqual([]);
});

test("shows a drift, and keeps what was written by hand", async () => {
  const { capture, site } = createProject({
    "site.yaml": "# Ours\nhosts:\n  kv-1:\n  kv-9: { spare: true } # cold\nstubs:\n  - apt-get\n",
    "hosts/kv-1/opt/backup.sh": "true\n",
  });
  const withheld = { [SETTINGS]: "ETCD_NAME=a\nREGION=<withheld>\nARGS=-a" };
  await capture({ "kv-1": memberAnswer(1, { ...withheld, [DROP_IN]: "[Service]" }) });
  writeFileSync(join(site, "hosts/kv-1", SETTINGS), "ETCD_NAME=a\nREGION=north east\nARGS=-a\n");

  const drifted = { [SETTINGS]: "ETCD_NAME=b\nREGION=<withheld>\nARGS=" };
  const result = await capture({ "kv-1": memberAnswer(1, drifted, "3.6.14") });

  const files = readFiles(site);
  expect(result.withheld).toEqual(["REGION"]);
  expect(result.changes).toContainEqual({ path: `hosts/kv-1${DROP_IN}`, change: "removed" });
  expect(files[`hosts/kv-1${SETTINGS}`]).toBe("ETCD_NAME=b\nREGION=north east\nARGS=\n");
  expect(files["hosts/kv-1/opt/backup.sh"]).toBe("true\n");
  expect(files["site.yaml"]).toMatch(/# Ours[^]*kv-9: \{ spare: true \} # cold\nstubs:\n  - apt-get[^]*etcd: 3\.6\.14/);
});

test("keeps a unit below /lib where the site has it", async () => {
  const { capture } = createProject({ "hosts/kv-1/lib/a.service": "[Unit]\n" });

  const { changes } = await capture({ "kv-1": memberAnswer(1).replace(UNIT, "/usr/lib/a.service") });

  expect(changes).toContainEqual({ path: "hosts/kv-1/lib/a.service", change: "changed" });
});

test("takes the oldest of several versions, and says so", async () => {
  const { capture, site } = createProject();

  const { notes } = await capture({ a: memberAnswer(1, {}, "3.5.10"), b: memberAnswer(2, {}, "3.5.9") });

  expect(readFiles(site)["site.yaml"]).toContain("etcd: 3.5.9");
  expect(notes).toEqual(["The hosts have etcd 3.5.9 and 3.5.10. Drills will use the oldest version, 3.5.9."]);
});

test.for([
  ["a path with ..", memberAnswer(2, { "/../kv-1/etc/kv.env": "x" }), "plain absolute path"],
  ["a relative path", memberAnswer(2, { "etc/kv.env": "x" }), "plain absolute path"],
  ["a file of git", memberAnswer(2, { "/etc/.GitIgnore": "*" }), "plain absolute path"],
  ["a drill", memberAnswer(2, { "/etc/drill.ts": "x" }), "not a file that kv.service names"],
  ["a git repository", memberAnswer(2, { "/HEAD": "x", "/objects/x": "", "/refs/x": "" }), "/HEAD is not a file"],
  ["a second unit", memberAnswer(2, { "/etc/systemd/system/b.service": "" }), "not a file that kv.service names"],
  ["another unit's drop-in", memberAnswer(2, { "/etc/systemd/system/b.service.d/a.conf": "" }), "is not a file"],
  ["code among the drop-ins", memberAnswer(2, { [`${UNIT}.d/conftest.py`]: "" }), "is not a file"],
  ["no unit", answerOf(["role etcd", "name kv-2"]), "has no unit"],
  ["a file of a worker", answerOf(["role worker", "name w"], { "/etc/x": "" }), "kubeadm's manifests"],
  ["an unknown kind of directive", memberAnswer(2, { [DROP_IN]: "constructor=1" }), "not a directive"],
  ["the name constructor", memberAnswer(2).replace("name kv-2", "name constructor"), "reserved name"],
  ["the name workstation", memberAnswer(2).replace("name kv-2", "name workstation"), "reserved name"],
  ["a path for a version", memberAnswer(2, {}, "3.5.1/../x"), "expected a version"],
  ["YAML for a size", withDatabase(memberAnswer(2), "1 setup: x"), "expected a number of bytes"],
  ["too many lines", memberAnswer(2, { [DROP_IN]: "A=1\n".repeat(100_000) }), "more than 5000 lines"],
  ["a file in a file", memberAnswer(2, { [`${SETTINGS}/x`]: "x" }), "inside another"],
  ["a terminal escape", memberAnswer(2, { "/etc/x": "\u001B[2K" }), "control character"],
  ["a path for a name", memberAnswer(2).replace("name kv-2", "name ../.."), "expected a host name"],
  ["YAML for a version", memberAnswer(2, {}, "3.5.1 setup: x"), "expected a version"],
  ["the name of the other host", memberAnswer(1), "are both kv-1"],
  ["the name of a listed host", memberAnswer(3), "already in the site"],
  ["no end", memberAnswer(2).replace(/end$/, ""), "not complete"],
  ["two megabytes", memberAnswer(2, { "/etc/x": "x".repeat(2e6) }), "more than 1 MB"],
  ["a node of Kubernetes", answerOf(["role worker", "name w"]), "cannot mix"],
] as const)("writes nothing if a host answers with %s", async ([, answer, message]) => {
  const { capture, root } = createProject({ "site.yaml": "hosts:\n  kv-3:\n" });
  const before = readFiles(root);

  await expect(capture({ good: memberAnswer(1), evil: answer })).rejects.toThrow(message);

  expect(readFiles(root)).toEqual(before);
});

test.for([
  "/HEAD",
  "/etc/head",
  "/etc/HEAD.",
  "/conftest.py",
  "/etc/etcd.test.ts",
  "/etc/etcd.sh",
  "/.envrc",
  "/.circleci/config.yml",
  "/node_modules/a/index",
  "/etc/default/makefile",
  "/package.json",
  "/setup.cfg",
])("refuses the file %s although the unit names it", async (path) => {
  await expect(createProject().capture({ evil: answerNaming(path) })).rejects.toThrow("tools in your project");
});

test.for([
  ["/etc/default/kv", "/etc/default/%p"],
  ["/etc/sysconfig/etcd", "/etc//sysconfig/etcd"],
  ["/etc/kv/kv-2.conf", "/etc/kv/%H.conf"],
  ["/etc/kv/tuning.env", "/etc/kv/*.env"],
  ["/usr/lib/kv/etcd.cfg", "/lib/kv/etcd.cfg"],
] as const)("accepts the file %s if the unit names %s", async ([path, nameInUnit]) => {
  const { changes } = await createProject().capture({ "kv-2": answerNaming(path, nameInUnit) });

  expect(changes).toContainEqual({ path: `hosts/kv-2${path}`, change: "created" });
});

test("redacts a secret that the host has sent, also in an earlier capture, and reports its line", async () => {
  const dropIn = "[Service]\nExecStartPre=sshpass -p CANARY ssh backup\nExecStop=\nExecStop=a --token=<withheld> b";
  const { capture, site } = createProject({ [`hosts/kv-1${DROP_IN}`]: dropIn });

  const { redactions } = await capture({ "kv-1": memberAnswer(1, { [DROP_IN]: dropIn }) });

  expect(JSON.stringify(readFiles(site))).not.toContain("CANARY");
  expect(redactions).toEqual([2, 4].map((line) => ({ path: `hosts/kv-1${DROP_IN}`, line })));
});

test("says that a wrapper script was not captured", async () => {
  const answer = memberAnswer(1).replace("role etcd", "role etcd\nwrapper /usr/bin/etcd");

  const { notes } = await createProject().capture({ "kv-1": answer });

  expect(notes).toEqual([expect.stringContaining("wrapper script /usr/bin/etcd")]);
});

test("gives up on a host that does not answer, even if a child of ssh lives on", async () => {
  // The child ends once its pipe is closed.
  const bin = writeFiles({ ssh: "#!/bin/sh\nwhile echo; do sleep 0.1; done &\nwait" });
  chmodSync(join(bin, "ssh"), 0o755);
  const environment = { PATH: `${bin}:${process.env["PATH"]}` };

  const capturing = captureSite(["kv-1"], { folder: "site", cwd: writeFiles({}), environment, timeoutMs: 200 });

  await expect(capturing).rejects.toThrow(/kv-1 was not captured.*did not answer within/s);
});

test("gives a listed host's answer neither the folder nor the name of another", async () => {
  const { capture, site } = createProject({ "site.yaml": "hosts:\n  kv-1:\n  kv-2:\n" });

  const { changes } = await capture({ "kv-2": memberAnswer(1) });

  expect(changes.filter(({ path }) => path.startsWith("hosts/kv-1"))).toEqual([]);
  expect(readFiles(site)["site.yaml"]).not.toContain("aliases");
});

test.for(["hosts/kv-1", "hosts/kv-1/etc", "site.yaml"])("writes nothing through a link at %s", async (link) => {
  const { capture, root, site } = createProject({ "hosts/kv-1/etc/motd": "", "../deploy/empty": "" });
  rmSync(join(site, link), { recursive: true, force: true });
  symlinkSync(join(root, "project/deploy", link === "site.yaml" ? "empty" : ""), join(site, link));
  const before = readFiles(root);

  await expect(capture({ "kv-1": memberAnswer(1) })).rejects.toThrow(/symlink/);

  expect(readFiles(root)).toEqual(before);
});

test("removes nothing outside a host's folder, whatever captured.yaml lists", async () => {
  const { capture, site } = createProject({ "captured.yaml": "kv-1: { files: [/../../notes.md] }", "notes.md": "x" });
  mkdirSync(join(site, "hosts/kv-1"), { recursive: true });

  await expect(capture({ "kv-1": memberAnswer(1) })).rejects.toThrow("plain absolute path");
});

test("passes no option to ssh as a host", async () => {
  await expect(createProject().capture({ "-oProxyCommand=id": "" })).rejects.toThrow("is not HOST or USER@HOST");
});

function controlPlaneAnswer(name: string, schedulerFlags: readonly string[]): string {
  const pod = (container: object, volumes: readonly object[] = []): string =>
    stringify({ spec: { containers: [{ image: "registry.example/any:v1.34.4", ...container }], volumes } });
  const dataVolume = { name: "etcd-data", hostPath: { path: "/srv/etcd" } };
  const logVolume = { name: "log", hostPath: { path: "/var/log/api", type: "DirectoryOrCreate" } };

  return answerOf(["role control-plane", "version etcdctl 3.5.21", `name ${name}`], {
    "/etc/kubernetes/manifests/etcd.yaml": pod(
      {
        command: ["etcd", "--data-dir=/var/lib/etcd", `--name=${name}`, "--snapshot-count=500"],
        volumeMounts: [{ name: "etcd-data", mountPath: "/var/lib/etcd" }],
      },
      [dataVolume],
    ),
    "/etc/kubernetes/manifests/kube-apiserver.yaml": pod(
      {
        command: ["kube-apiserver", `--advertise-address=192.0.2.${name.at(-1)}`, "--secure-port=6443"],
        volumeMounts: [{ name: "log", mountPath: "/log" }],
      },
      [logVolume],
    ),
    "/etc/kubernetes/manifests/kube-controller-manager.yaml": pod({ command: ["kube-controller-manager"] }),
    "/etc/kubernetes/manifests/kube-scheduler.yaml": pod({ command: ["kube-scheduler", ...schedulerFlags] }),
  });
}

test("redacts a secret in a flag of a control plane, and reports its line", async () => {
  const { capture, site } = createProject();
  const flags = ["--hook=https://example.com/?sig=CANARY", "--client-secret=<withheld>"];

  const { redactions, withheld } = await capture({ "cp-1": controlPlaneAnswer("cp-1", flags) });

  const lines = redactions.map(({ line, path }) => readFiles(site)[path]?.split("\n")[line - 1]?.trim());
  expect(lines).toEqual(["value: https://example.com/?sig=secret-left-out"]);
  expect(withheld).toEqual(["--client-secret"]);
});

test.for([
  { range: "172.20.0.0/16", expected: [expect.stringContaining("--service-cluster-ip-range=172.20.0.0/16")] },
  { range: "10.96.0.0/12", expected: [] },
])("reports the Service range $range as dropped unless it is the default", async ({ expected, range }) => {
  const answer = controlPlaneAnswer("cp-1", []).replace("--secure-port=6443", `--service-cluster-ip-range=${range}`);

  const { notes } = await createProject().capture({ "cp-1": answer });

  expect(notes).toEqual(expected);
});

test("refuses to load a withheld argument, and keeps its answer until the command changes", async () => {
  const { capture, site } = createProject();
  const file = join(site, "hosts/kv-1", DROP_IN);
  const answerWith = (flag: string): Files => ({
    "kv-1": memberAnswer(1, { [DROP_IN]: `[Service]\nExecStartPost=redis-cli ${flag} \\\n  ${PLACEHOLDER}` }),
  });

  await capture(answerWith("--password"));
  expect(() => loadSite(".", site)).toThrow(`${DROP_IN}:3: ExecStartPost=redis-cli --password ${PLACEHOLDER}\nhelp:`);

  writeFileSync(file, readFileSync(file, "utf8").replace(/^(Exec.*)__WITHHELD__/m, "$1test"));
  expect((await capture(answerWith("--password"))).changes).toEqual([]);
  expect(() => loadSite(".", site)).not.toThrow();

  await capture(answerWith("-a"));
  expect(() => loadSite(".", site)).toThrow(`redis-cli -a ${PLACEHOLDER}`);
});

test("refuses to load a withheld flag of a control plane, and keeps its answer", async () => {
  const { capture, site } = createProject();
  const file = join(site, "kubeadm.yaml");
  const answers = { "cp-1": controlPlaneAnswer("cp-1", [`--client-secret=${PLACEHOLDER}`]) };

  await capture(answers);
  expect(() => loadSite(".", site)).toThrow(/kubeadm\.yaml:\d+: value: __WITHHELD__/);

  writeFileSync(file, readFileSync(file, "utf8").replace(PLACEHOLDER, "30"));
  await capture(answers);
  expect(loadSite(".", site).kubeadm?.scheduler.extraArgs).toEqual([{ name: "client-secret", value: "30" }]);
});

test("refuses a control character that a manifest spells as an escape", async () => {
  const answer = controlPlaneAnswer("cp-1", ["FLAG"]).replace("FLAG", String.raw`"--v=\u202E"`);

  await expect(createProject().capture({ "cp-1": answer })).rejects.toThrow("control character");
});

test("captures a control plane whose etcdctl reports no version, and says so", async () => {
  const answer = controlPlaneAnswer("cp-1", []).replace("etcdctl 3.5.21", "etcdctl ");

  const { notes } = await createProject().capture({ "cp-1": answer });

  expect(notes).toEqual([expect.stringContaining("Set versions.etcdctl")]);
});

test("writes what differs from kubeadm's defaults, and keeps the other fields", async () => {
  const { capture, site } = createProject({
    "kubeadm.yaml": stringify({
      apiServer: { certSANs: ["api.example.com"] },
      controllerManager: { extraArgs: [{ name: "v", value: "4" }] },
    }),
  });

  const { notes } = await capture({
    "cp-2": controlPlaneAnswer("cp-2", []),
    "cp-1": controlPlaneAnswer("cp-1", ["--bind-address=0.0.0.0", "--leader-elect=true"]),
    "w-1": answerOf(["role worker", "address ", "name w-1", "address 192.0.2.9"]),
  });

  const files = readFiles(site);
  expect(Object.keys(files)).toEqual(["kubeadm.yaml", "site.yaml"]);
  expect(parse(files["site.yaml"] ?? "")).toEqual({
    versions: { kubernetes: "1.34.4", etcdctl: "3.5.21" },
    kubeadm: "kubeadm.yaml",
    hosts: {
      "cp-1": { address: "192.0.2.1" },
      "cp-2": { address: "192.0.2.2" },
      "w-1": { address: "192.0.2.9", role: "worker" },
    },
  });
  expect(parse(files["kubeadm.yaml"] ?? "")).toEqual({
    etcd: { local: { dataDir: "/srv/etcd", extraArgs: [{ name: "snapshot-count", value: "500" }] } },
    apiServer: {
      certSANs: ["api.example.com"],
      extraVolumes: [{ name: "log", hostPath: "/var/log/api", mountPath: "/log", pathType: "DirectoryOrCreate" }],
    },
    controllerManager: {},
    scheduler: { extraArgs: [{ name: "bind-address", value: "0.0.0.0" }] },
  });
  expect(notes).toEqual([expect.stringContaining("cp-2 differ from those of cp-1")]);
});

test.for([
  { role: "etcd", first: memberAnswer(1), second: memberAnswer(2) },
  { role: "kubeadm", first: controlPlaneAnswer("cp-1", []), second: controlPlaneAnswer("cp-2", []) },
])("records the largest database of $role hosts, rounded down to a power of two", async ({ first, second }) => {
  const { capture, site } = createProject();

  await capture({ a: withDatabase(first, 1e8), b: withDatabase(second, 2 ** 33 - 1) });

  expect(readFiles(site)["site.yaml"]).toContain("databaseBytes: 4294967296\n");
  expect(loadSite(".", site).databaseBytes).toBe(2 ** 32);
});

test.for([
  { bytes: 3e8, notes: [expect.stringContaining("databaseBytes: 268435456")] },
  { bytes: 9e8, notes: [] },
  { bytes: 2 ** 30, notes: [expect.stringContaining("databaseBytes: 1073741824")] },
])("changes no file if a database of 600 MB now has $bytes bytes", async ({ bytes, notes }) => {
  const { capture } = createProject();
  await capture({ "kv-1": withDatabase(memberAnswer(1), 6e8) });

  expect(await capture({ "kv-1": withDatabase(memberAnswer(1), bytes) })).toMatchObject({ changes: [], notes });
});
