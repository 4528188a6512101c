/** What the script selects from a file. round-trip.slow.test.ts runs all of it on machines. */
import { execa } from "execa";
import { expect, test } from "vitest";
import { writeFiles } from "../../../../fixtures/sites/write-files.ts";
import { captureScript } from "./ask-host.ts";
import { fillWithheld } from "./withheld.ts";

const ALLOWED = "ETCD_NAME ETCD_INITIAL_CLUSTER_TOKEN ETCD_AUTH_TOKEN ARGS name log-outputs tls cert-file";

async function select(selector: string, text: string): Promise<string> {
  const script = captureScript().replace(/^main .*/m, `allow ${ALLOWED}; filter ${selector}`);
  const { stdout } = await execa("bash", ["-c", script], { input: text });

  const lines = stdout.split("\n").filter((line) => line.startsWith("|"));
  return fillWithheld(lines.map((line) => line.slice(1)).join("\n"));
}

async function expectSelection(selector: string, text: string, expected: string): Promise<void> {
  expect(await select(selector, text)).toBe(expected);
  expect(await select(selector, `${expected}\n`), "a second capture").toBe(expected);
}

test.for([
  ['ETCD_NAME="a"\r\nETCD_REGION=CANARY\nexport COLOUR = "CANARY"', 'ETCD_NAME="a"\nETCD_REGION=\nexport COLOUR='],
  ["# it's CANARY\n; CANARY\n# ETCD_NAME=b\n#ETCD_OLD=CANARY\nETCD_NAME=a", "# ETCD_NAME=b\nETCD_NAME=a"],
  ['PEM="-----BEGIN\nCANARY==\nETCD_NAME=CANARY\n-----END"\nETCD_NAME=a', "PEM=\nETCD_NAME=a"],
  ["A='x\nCANARY='\nB=x\\\nCANARY=\nC=it's\nETCD_NAME=a\\\nb", "A=\nB=\nC=\nETCD_NAME=a\\\nb"],
  ['ARGS="--discovery-password CANARY --name a"', 'ARGS="--discovery-password= --name a"'],
  ["ARGS=--discovery-proxy=http://me:CANARY@proxy:80", "ARGS=--discovery-proxy=http://secret-left-out@proxy:80"],
  ["ETCD_INITIAL_CLUSTER_TOKEN=a\nETCD_AUTH_TOKEN=simple", "ETCD_INITIAL_CLUSTER_TOKEN=a\nETCD_AUTH_TOKEN=simple"],
] as const)("selects from the environment file %j", async ([text, expected]) => {
  await expectSelection("select_environment", text, expected);
});

test.for([
  ["[Service]\n# CANARY\n\n\nUser=etcd", "[Service]\n\nUser=etcd"],
  [
    `Environment="A=x CANARY=" ETCD_NAME=%H \\\n  B='x CANARY=' "ARGS=-a -b"`,
    `Environment=A= ETCD_NAME=%H B= "ARGS=-a -b"`,
  ],
  ["[Service]\nthe login is CANARY\npin=CANARY\nUser=etcd", "[Service]\nUser=etcd"],
  ["Environment=\nSetCredential=db:CANARY", "Environment=\nSetCredential="],
  [
    "ExecStart=/bin/etcd \\\n#  --old=CANARY \\\n  --initial-cluster-token a \\\n  --discovery-password \\\n  CANARY --key-file=/k",
    "ExecStart=/bin/etcd \\\n  --initial-cluster-token a \\\n  --discovery-password= --key-file=/k",
  ],
  [
    String.raw`ExecStart=/bin/sh -c "etcd --discovery-token=\"a CANARY\""`,
    'ExecStart=/bin/sh -c "etcd --discovery-token="',
  ],
  [
    "ExecStop=/bin/etcdctl --user root:CANARY --endpoints a:1",
    "ExecStop=/bin/etcdctl --user root:secret-left-out --endpoints a:1",
  ],
  [
    'ExecStop=/bin/curl -H "Authorization: Bearer CANARY" a',
    'ExecStop=/bin/curl -H "Authorization: secret-left-out" a',
  ],
] as const)("selects from the unit %j", async ([text, expected]) => {
  await expectSelection("select_unit", text, expected);
});

test.for([
  ["---\n# CANARY\nname: a # CANARY\nnote: CANARY", "name: a\nnote:"],
  ["pem: |\n  CANARY\n  name: CANARY\nlog-outputs:\n- stderr", "pem:\nlog-outputs:\n- stderr"],
  ["env:\n- name: CANARY\ntls:\n  pin: CANARY\n  cert-file: /c", "env:\ntls:\n  pin:\n  cert-file: /c"],
  ["tls:\n- env:\n  - name: CANARY\n  name: a\n- name: b", "tls:\n- env:\n  name: a\n- name: b"],
  ["tls:\n  my key: CANARY\n  cert-file: /c", "tls:\n  my key:\n  cert-file: /c"],
] as const)("selects from the YAML %j", async ([text, expected]) => {
  await expectSelection("select_yaml", text, expected);
});

test.for(['{ "name": "a", "note": "CANARY" }', "tls: { cert-file: /c, note: CANARY }", "CANARY"])(
  "refuses to select from the YAML %j",
  async (text) => {
    const error = await select("select_yaml", text).catch((failure: unknown) => failure);

    expect(error).toMatchObject({ exitCode: 1, stdout: expect.not.stringContaining("CANARY") });
  },
);

test.for(["/a$(id)", "/a`id`", "/a'b", "/a\nid", "/a b", "/etc/*", "/a/../b", "--help", ""])(
  "sends no lookup for the name %j",
  (name) => {
    const lookups = ["file", "program", "unit", "user"].map((kind) => ({ kind, name }));

    expect(captureScript(lookups)).toBe(captureScript());
  },
);

test.for([
  { path: "new/member/snap/db", expected: "database 5" },
  { path: "new/member/wal/0.wal", expected: "" },
])("reports '$expected' for a process that has $path open", async ({ expected, path }, context) => {
  if (process.platform !== "linux") context.skip("Run this test on Linux, which has /proc.");

  const cwd = writeFiles({ [path]: "12345", "old/member/snap/db": "1234567" });
  const script = captureScript().replace(/^main .*/m, () => `exec 5<${path}; send_database_size $$`);

  expect((await execa("bash", { cwd, input: script })).stdout).toBe(expected);
});

test.for([
  { flag: "--advertise-client-urls=https://192.0.2.1:23790", exitCode: 0 },
  { flag: "--advertise-client-urls=https://192.0.2.1:2379", exitCode: 1 },
  { flag: "--name=other", exitCode: 1 },
])("tells whether an etcd with $flag is that of kubeadm's manifest", async ({ exitCode, flag }, context) => {
  if (process.platform !== "linux") context.skip("Run this test on Linux, which has /proc.");

  const cwd = writeFiles({ "etcd.yaml": '    - etcd\n    - "--advertise-client-urls=https://192.0.2.1:23790"\n' });
  const script = captureScript().replace(/^main .*/m, () => "is_etcd_of_manifest $$ <etcd.yaml");

  expect(await execa("bash", ["-s", "--", flag], { cwd, input: script, reject: false })).toMatchObject({ exitCode });
});
