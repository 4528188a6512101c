import { expect, test } from "vitest";
import { findService, type SiteService } from "./service.ts";

const UNIT = "/etc/systemd/system/kv.service";

function serviceOf(texts: Readonly<Record<string, string>>): SiteService | undefined {
  const files = Object.fromEntries(Object.entries(texts).map(([path, content]) => [path, { content, mode: 0o644 }]));
  return findService({ name: "kv-1", folder: "site/hosts/kv-1", files }, "etcd");
}

test("reads flags across lines, comments and quotes", () => {
  const unit = `[Service]\nExecStart=-/opt/bin/etcd \\\n  --name %H \\\n# --old \\\n  --data-dir="/srv/my data" --pre-vote\n`;

  expect(serviceOf({ [UNIT]: unit })).toMatchObject({
    name: "kv",
    place: `site/hosts/kv-1${UNIT}:2`,
    settings: { name: "kv-1", "data-dir": "/srv/my data", "pre-vote": "true" },
  });
});

test("prefers an environment file to Environment=, and splits $NAME into words", () => {
  const service = serviceOf({
    "/lib/systemd/system/kv.service": `[Service]
EnvironmentFile=-/etc/default/%p
EnvironmentFile=-/etc/missing
Environment=ETCD_NAME=%H "ETCD_DATA_DIR=/var/lib/kv"
ExecStart=/usr/bin/etcd $ARGS --wal-dir=\${WAL}/wal
`,
    "/etc/default/kv": `# it's a comment\nETCD_NAME="first"\nexport ETCD_DEBUG=1\nARGS='--a=1 --b=2'\nWAL=/fa\\\nst\n`,
  });

  expect(service?.environmentFiles).toEqual(["/etc/default/kv"]);
  expect(service?.settings).toEqual({
    name: "first",
    "data-dir": "/var/lib/kv",
    a: "1",
    b: "2",
    "wal-dir": "/fast/wal",
  });
});

test("applies drop-ins in the order of their names, and resets a key with an empty value", () => {
  const service = serviceOf({
    [UNIT]: "[Service]\nUser=root\nExecStart=/usr/bin/etcd --name=unit\n",
    [`${UNIT}.d/20.conf`]: "[Service]\nExecStart=\nExecStart=/usr/bin/etcd --name=last\n",
    "/usr/lib/systemd/system/kv.service.d/10.conf": "[Service]\nUser=kv\n",
    "/usr/lib/systemd/system/kv.service.d/20.conf": "[Service]\nUser=hidden\n",
  });

  expect(service?.directives).toEqual({ User: ["root", "kv"], ExecStart: ["/usr/bin/etcd --name=last"] });
});

test("takes only the configuration file's settings if there is one", () => {
  const service = serviceOf({
    [UNIT]: "[Service]\nExecStart=/usr/bin/etcd --config-file /etc/kv.yml --name=ignored\n",
    "/etc/kv.yml":
      "data-dir: /data\nwal-dir:\nlog-outputs: [stderr, /var/log/kv.log]\npeer-transport-security:\n  cert-file: /p.pem\n  key-file:\n",
  });

  expect(service?.settings).toEqual({
    "data-dir": "/data",
    "log-outputs": "stderr,/var/log/kv.log",
    "peer-cert-file": "/p.pem",
  });
});

test.for([
  "/usr/bin/ionice -c2 -n 0 nice -n -10 /usr/bin/etcd --name=a",
  "/usr/bin/env GOGC=50 nohup taskset -c 0-3 /usr/bin/etcd --name=a",
  "/bin/sh -ec 'mkdir -p /data; notify a && exec nice /usr/bin/etcd --name=a'",
])("finds the program behind the wrappers of %s", (command) => {
  expect(serviceOf({ [UNIT]: `[Service]\nExecStart=${command}\n` })?.command).toEqual(["/usr/bin/etcd", "--name=a"]);
});

test.for([". /etc/kv.env", "ETCD_NAME=a", "cd /data"])("finds no program if its script first runs %s", (command) => {
  expect(serviceOf({ [UNIT]: `[Service]\nExecStart=/bin/sh -c '${command}; exec etcd'\n` })).toBeUndefined();
});

test.for(["/usr/bin/env ETCD_NAME=a etcd", "/bin/sh -c 'ETCD_NAME=a etcd'"])("takes the variable of %s", (command) => {
  expect(serviceOf({ [UNIT]: `[Service]\nExecStart=${command}\n` })?.settings).toEqual({ name: "a" });
});

test.for(["/usr/bin/env -i etcd", "/usr/bin/sudo -u kv etcd"])("finds no program behind %s", (command) => {
  expect(serviceOf({ [UNIT]: `[Service]\nExecStart=${command}\n` })).toBeUndefined();
});

test.for([
  ['set -e\nexec /usr/bin/etcd --name=a "$@"', { name: "a", "pre-vote": "true" }],
  ['exec /usr/bin/etcd --name="$(hostname)"', undefined],
  ["ETCD_NAME=$(hostname) exec /usr/bin/etcd", undefined],
  ["/usr/bin/etcd --name=a", undefined],
] as const)("follows the start script %j only if its text gives the settings", ([script, settings]) => {
  const service = serviceOf({
    [UNIT]: "[Service]\nExecStart=/opt/start --pre-vote\n",
    "/opt/start": `#!/bin/sh\n${script}\n`,
  });

  expect(service?.settings).toEqual(settings);
});

test("reads the environment files of a wildcard in the order of their names", () => {
  const service = serviceOf({
    [UNIT]: "[Service]\nEnvironmentFile=/etc/kv/*.env\nExecStart=/usr/bin/etcd\n",
    "/etc/kv/b.env": "ETCD_NAME=b\n",
    "/etc/kv/a.env": "ETCD_NAME=a\nETCD_DATA_DIR=/data\n",
    "/etc/kv/old/c.env": "ETCD_NAME=c\n",
  });

  expect(service?.settings).toEqual({ name: "b", "data-dir": "/data" });
});

test("refuses a unit in UTF-16", () => {
  const content = Buffer.from("\ufeff[Service]\nExecStart=/usr/bin/etcd\n", "utf16le");
  const host = { name: "kv-1", folder: "", files: { [UNIT]: { content, mode: 0o644 } } };

  expect(() => findService(host, "etcd")).toThrow(`${UNIT} is not UTF-8 text.`);
});

test("finds the program inside bash -c", () => {
  const unit = String.raw`[Service]
Environment=NAME=one
ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd --name=\"$NAME\""`;

  expect(serviceOf({ [UNIT]: unit })?.command).toEqual(["/usr/bin/etcd", "--name=one"]);
});

test("finds no service that starts another program", () => {
  expect(
    serviceOf({ [UNIT]: "[Service]\nEnvironmentFile=/missing\nExecStart=/usr/bin/docker run etcd\n" }),
  ).toBeUndefined();
});

test("names the line that needs a missing file", () => {
  const unit = "[Service]\nEnvironmentFile=/etc/kv.env\nExecStart=/usr/bin/etcd\n";

  expect(() => serviceOf({ [UNIT]: unit })).toThrow(`${UNIT}:2: the site lacks /etc/kv.env.`);
});

test("treats a key or a variable named constructor like any other", () => {
  const service = serviceOf({ [UNIT]: "[Service]\nconstructor=1\nExecStart=/usr/bin/etcd $constructor\n" });

  expect(service?.command).toEqual(["/usr/bin/etcd"]);
});
