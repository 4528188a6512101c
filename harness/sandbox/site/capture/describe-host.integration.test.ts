/** What the script selects from a file. round-trip.slow.test.ts runs all of it on machines. */
import { execa } from "execa";
import { expect, test } from "vitest";
import { writeFiles } from "../../../../fixtures/helpers/sites/write-files.ts";
import { PLACEHOLDER } from "../placeholder.ts";
import { captureScript } from "./ask-host.ts";
import { fillWithheld } from "./withheld.ts";

const ALLOWED =
  "ETCD_NAME ETCD_INITIAL_CLUSTER_TOKEN ETCD_AUTH_TOKEN ARGS name log-outputs tls cert-file initial-cluster-token";

const DIRECTIVES = "Description Environment ExecStart ExecStartPre ExecStop SetCredential User";

async function select(format: string, text: string): Promise<string> {
  const learn = `learn_names name:kv name:kv-2 flags:--feature-gates; allow ${ALLOWED}; directives=' ${DIRECTIVES} '`;
  const call = `${learn}; learn_variables < <(echo "$TEXT"); echo "$TEXT" | tr -d '\\r' | withhold ${format} | cat -s`;
  const script = captureScript().replace(/^main .*/ms, () => call);
  const { stdout } = await execa("bash", { input: script, env: { TEXT: text.trimEnd() } });

  return fillWithheld(stdout).replaceAll(PLACEHOLDER, "?");
}

async function expectSelection(format: string, text: string, expected: string): Promise<void> {
  expect(await select(format, text)).toBe(expected);
  expect(await select(format, expected.replaceAll("?", PLACEHOLDER)), "a second capture").toBe(expected);
}

test.for([
  ['ETCD_NAME="a"\r\nETCD_REGION=CANARY\nexport COLOUR = "CANARY"', 'ETCD_NAME="a"\nETCD_REGION=\nexport COLOUR='],
  ["# it's CANARY\n; CANARY\n# ETCD_NAME=b\n#ETCD_OLD=CANARY\nETCD_NAME=a", "# ETCD_NAME=b\nETCD_NAME=a"],
  ['PEM="-----BEGIN\nCANARY==\nETCD_NAME=CANARY\n-----END"\nETCD_NAME=a', "PEM=\nETCD_NAME=a"],
  ["A='x\nCANARY='\nB=x\\\nCANARY=\nC=it's\nETCD_NAME=a\\\nb", "A=\nB=\nC=\nETCD_NAME=a\\\nb"],
  ['ARGS="--discovery-password CANARY --name a"', 'ARGS="--discovery-password= --name a"'],
  ["ARGS=--discovery-proxy=http://me:CANARY@proxy:80", "ARGS=--discovery-proxy=http://secret-left-out@proxy:80"],
  ["ETCD_NAME=a # the login is CANARY\nARGS='--name #1'", "ETCD_NAME=a # secret-left-out\nARGS='--name #1'"],
  ["ETCD_INITIAL_CLUSTER_TOKEN=a\nETCD_AUTH_TOKEN=simple", "ETCD_INITIAL_CLUSTER_TOKEN=a\nETCD_AUTH_TOKEN=simple"],
] as const)("selects from the environment file %j", async ([text, expected]) => {
  await expectSelection("environment", text, expected);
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
    "Description=CANARY\nX-Note=CANARY\nPassword=CANARY\n[Service] CANARY\nUser=kv # CANARY",
    "User=kv # secret-left-out",
  ],
  [
    "Environment=A=CANARY B=/etc/hosts C=CANARY D=1 PASSWORD=CANARY\nExecStop=a $A ${B} $PASSWORD\nExecStart=etcd --name $D",
    "Environment=A=? B=/etc/hosts C= D=1 PASSWORD=?\nExecStop=a $A ${B} $PASSWORD\nExecStart=etcd --name $D",
  ],
  [
    "Environment=A=CANARY B=1 C=CANARY\nExecStart=sh -c 'login $A; exec etcd $B --name $(ask $C)'",
    "Environment=A=? B=1 C=?\nExecStart=sh -c 'login $A; exec etcd $B --name $(ask $C)'",
  ],
] as const)("selects from the unit %j", async ([text, expected]) => {
  await expectSelection("unit", text, expected);
});

test.for([
  ["redis-cli -a CANARY ping", "redis-cli -a ? ?"],
  ["-/bin/mysql -pCANARY --user=CANARY --password CANARY -ukv", "-/bin/mysql -p? --user=? --password ? -ukv"],
  ["a -p \\\n#  CANARY \\\n  CANARY \\\n  -q", "a -p \\\n  ? \\\n  -q"],
  [`a "x -CANARY" 'x ; CANARY' x;CANARY CANARY== --CANARY $$CANARY`, "a ? ? ? ? ? ?"],
  ["a /CANARY /CANARY/x /etc/CANARY/x https://kv/CANARY ${URL}/CANARY kv:CANARY", "a ? ? ? ? ? ?"],
  ["a CANARY ; b CANARY # CANARY", "a ? ; b ? ? ?"],
  ["a 'x ; CANARY", "a ?"],
  ["pg_dump -U etcd --name CANARY /CANARY/etcd --name CANARY", "pg_dump -U ? --name ? ? --name ?"],
  ["etcdctl --user root:CANARY --name CANARY", "etcdctl --user ? --name ?"],
  [
    "etcd --name a CANARY --discovery-password CANARY ; b --name CANARY",
    "etcd --name a ? --discovery-password ? ; b --name ?",
  ],
  ["etcd --name=https://me:CANARY@a", "etcd --name=https://secret-left-out@a"],
  ["env A=CANARY ETCD_NAME=a nice -n 5 b CANARY", "env A=? ETCD_NAME=a nice -n 5 b ?"],
  ["with-vault --role CANARY /bin/sh -c 'exec etcd --name a'", "with-vault --role ? /bin/sh -c 'exec etcd --name a'"],
  [
    "sh -ec 'a CANARY && b -p CANARY | c; exec etcd --name a' CANARY",
    "sh -ec 'a ? && b -p ? | c; exec etcd --name a' ?",
  ],
  [String.raw`sh -c "a \"x; CANARY\" '$CANARY'; etcd --name \"a\""`, String.raw`sh -c "a ? ?; etcd --name \"a\""`],
  [String.raw`sh -c 'etcd --name a\nb --name CANARY # CANARY'`, String.raw`sh -c 'etcd --name a\nb --name ? '`],
  ["sh -c 'etcd --name $(b CANARY)'", "sh -c 'etcd --name $(b ?)'"],
  [`sh -c 'a "$(b "x; CANARY y")"'`, "sh -c 'a ?'"],
  ["sh -c 'etcd --name \"`b CANARY`\"'", "sh -c 'etcd --name ?'"],
  [String.raw`sh -c 'a <<END\nCANARY\nEND'`, "sh -c 'a ?'"],
  [`sh -c 'sh -c "a CANARY"'`, "sh -c 'sh -c ?'"],
  ["python3 -c 'CANARY'", "python3 -c ?"],
] as const)("withholds the arguments of %j", async ([command, expected]) => {
  await expectSelection("unit", `ExecStart=${command}`, `ExecStart=${expected}`);
});

test.for([
  "",
  "/bin/etcd \\\n  --initial-cluster-token a \\\n  --name=%H $ARGS",
  "/usr/bin/ionice -c2 -n 0 /usr/bin/nice -n -10 taskset -c 0-3 /opt/etcd --name a",
  String.raw`/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd --name=\"$NAME\""`,
  "sh -c 'set -eu; if [ -d /etc ]; then touch /etc/new >/dev/null 2>&1; fi; exec etcd --name a'",
  "+/bin/chown -R kv:kv /etc/new --from=root",
  "ssh kv@kv-2 %H",
])("keeps the command %j", async (command) => {
  await expectSelection("unit", `ExecStart=${command}`, `ExecStart=${command}`);
});

test.for([
  [
    "command:\n- kube-apiserver\n- --oidc-client-id=CANARY\n- --token=CANARY\n- --v=2\n- --feature-gates=A=true\n- --log=/etc/a",
    "command:\n- ?\n- --oidc-client-id=?\n- --token=?\n- --v=2\n- --feature-gates=A=true\n- --log=/etc/a",
  ],
  [
    "- command:\n  - etcd\n  - --name=a\n- command:\n  - sh\n  - |\n    b CANARY\n  args:\n  - --name=CANARY",
    "- command:\n  - ?\n  - --name=a\n- command:\n  - ?\n  - ?\n  args:\n  - --name=?",
  ],
  ['args: [a, "--b=x,CANARY", --v=2]', "args: [\n  ?,\n  --b=?,\n  --v=2,\n  ]"],
] as const)("selects from the manifest %j", async ([text, expected]) => {
  expect(await select("manifest", text)).toBe(expected);
});

test.for([
  ["---\n# CANARY\nname: a # CANARY\nnote: CANARY", "name: a\nnote:"],
  ["pem: |\n  CANARY\n  name: CANARY\nlog-outputs:\n- stderr", "pem:\nlog-outputs:\n- stderr"],
  ["env:\n- name: CANARY\ntls:\n  pin: CANARY\n  cert-file: /c", "env:\ntls:\n  pin:\n  cert-file: /c"],
  ["tls:\n- env:\n  - name: CANARY\n  name: a\n- name: b", "tls:\n- env:\n  name: a\n- name: b"],
  ["tls:\n  my key: CANARY\n  cert-file: /c", "tls:\n  my key:\n  cert-file: /c"],
] as const)("selects from the YAML %j", async ([text, expected]) => {
  await expectSelection("yaml", text, expected);
});

test.for(['{ "name": "a", "note": "CANARY" }', "tls: { cert-file: /c, note: CANARY }", "CANARY"])(
  "refuses to select from the YAML %j",
  async (text) => {
    const error = await select("yaml", text).catch((failure: unknown) => failure);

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
  const script = captureScript().replace(/^main .*/ms, () => `exec 5<${path}; send_database_size $$`);

  expect((await execa("bash", { cwd, input: script })).stdout).toBe(expected);
});

test.for([
  { flag: "--advertise-client-urls=https://192.0.2.1:23790", exitCode: 0 },
  { flag: "--advertise-client-urls=https://192.0.2.1:2379", exitCode: 1 },
  { flag: "--name=other", exitCode: 1 },
])("tells whether an etcd with $flag is that of kubeadm's manifest", async ({ exitCode, flag }, context) => {
  if (process.platform !== "linux") context.skip("Run this test on Linux, which has /proc.");

  const cwd = writeFiles({ "etcd.yaml": '    - etcd\n    - "--advertise-client-urls=https://192.0.2.1:23790"\n' });
  const script = captureScript().replace(/^main .*/ms, () => "is_etcd_of_manifest $$ <etcd.yaml");

  expect(await execa("bash", ["-s", "--", flag], { cwd, input: script, reject: false })).toMatchObject({ exitCode });
});
