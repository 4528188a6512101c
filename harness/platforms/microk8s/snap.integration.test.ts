/** The snap's stand-ins in a folder, with stubs for the programs that reach a service or another machine. */
import { cpSync, existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { execaSync } from "execa";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import {
  ANSWER_ON_NEW_MACHINE,
  ANSWERS_IF_ABSENT,
  ANSWERS_IF_INSTALLED,
} from "../../../fixtures/fakes/snap/snapd-answers.ts";
import { DQLITE_SERVICE } from "./dqlite.ts";

const SNAP = "snap/microk8s/current";
const DATA = `var/${SNAP}`;
const BACKEND = `${DATA}/var/kubernetes/backend`;
const API_SERVICE = "snap.microk8s.daemon-kubelite";
const TOKEN = "a".repeat(32);

let root: string;

function write(path: string, text = ""): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text, { mode: 0o755 });
}

const read = (path: string): string => readFileSync(join(root, path), "utf8");

function stub(path: string, script = ""): void {
  write(path, `#!/bin/bash\necho "\${0##*/} $*" >>${root}/calls\n${script}\n`);
}

/** This node is the first. */
function setMembers(...roles: readonly string[]): void {
  const lines = roles.map((role, index) => `${index}|10.0.0.${index + 1}:19001|${role}`);
  stub(`${SNAP}/bin/dqlite`, `echo '${lines.join("\n")}'`);
}

function run(command: string): { exitCode: number | undefined; output: string; calls: string } {
  const env = { PATH: `${root}/bin:${import.meta.dirname}/commands:/usr/bin:/bin`, MICROK8S_ROOT: root };
  write("calls");

  const { all, exitCode } = execaSync("bash", ["-c", command], { env, cwd: root, all: true, reject: false });
  return { exitCode, output: all, calls: read("calls") };
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "drillbook-microk8s-"));
  cpSync(new URL("snap", import.meta.url), join(root, SNAP), { recursive: true });
  mkdirSync(join(root, "var/tmp"), { recursive: true });

  for (const name of ["ca.crt", "ca.key", "serviceaccount.key"]) write(`${DATA}/certs/${name}`);
  for (const name of ["cluster.crt", "cluster.key", "open-1", "kine.sock:12379"]) write(`${BACKEND}/${name}`);
  write(`${BACKEND}/cluster.yaml`, "- Address: 10.0.0.1:19001\n- Address: 10.0.0.2:19001\n");
  write(`${DATA}/credentials/client.config`);
  write(`${DATA}/var/lock/no-cert-reissue`);

  stub("bin/systemctl", "[[ $1 != is-active ]]");
  stub("bin/openssl");
  stub("bin/ip", "echo '2: eth0    inet 10.0.0.1/24 scope global'");
  stub("bin/curl", "echo KubeletReady");
  stub(`${SNAP}/kubectl`, "echo 10.0.0.2 n2; echo 10.0.0.9 n9");
  setMembers("voter", "voter", "voter");
});
afterEach(() => rmSync(root, { recursive: true }));

test.each([
  ["microk8s stop", "disable --now --quiet"],
  ["microk8s start", "enable --now --quiet"],
  ["snap stop microk8s", "stop"],
  ["snap stop --disable microk8s", "disable --now --quiet"],
  ["snap start microk8s --enable", "enable --now --quiet"],
  ["snap restart microk8s", "restart"],
])("applies `%s` to both services", (command, verb) => {
  expect(run(command).calls).toContain(`systemctl ${verb} ${API_SERVICE}\nsystemctl ${verb} ${DQLITE_SERVICE}\n`);
});

test("enables only the service that `snap start --enable` names", () => {
  expect(run("snap start --enable microk8s.daemon-kubelite")).toEqual({
    exitCode: 0,
    output: "Started.",
    calls: `systemctl enable --now --quiet ${API_SERVICE}\n`,
  });
});

test("fails if systemctl refuses the stop", () => {
  stub("bin/systemctl", "exit 1");
  expect(run("microk8s stop").exitCode).toBe(1);
});

test("returns kubectl's exit code", () => {
  stub(`${SNAP}/kubectl`, "exit 3");
  expect(run("microk8s kubectl get all").exitCode).toBe(3);
});

test.each([
  ["sql: no rows in result set", 0],
  ["database is locked", 1],
])("lists everything without Kubernetes, if the store answers `%s`: exit %i", (answer, exitCode) => {
  rmSync(join(root, SNAP, "kubectl"));
  stub("bin/curl", `echo ${answer}`);

  expect(run("microk8s kubectl get all -A").exitCode).toBe(exitCode);
});

test.each([
  "microk8s reset",
  "microk8s refresh-certs --cert ca.crt",
  "microk8s status --yaml",
  "microk8s join a --worker",
  "snap stop lxd",
  "snap install microk8s --channel=1.34-strict/stable",
])("reports `%s` as unsupported", (command) => {
  expect(run(command)).toMatchObject({ exitCode: 2, calls: "" });
  expect(globSync("var/tmp/drillbook-unsupported.*", { cwd: root }).map(read)).toEqual([`${command}\n`]);
});

test("restarts the API server with a certificate for the present address after `refresh-certs`", () => {
  const { calls } = run("microk8s refresh-certs -e server.crt");

  expect(calls).toContain(`IP:10.0.0.1\nsystemctl restart ${API_SERVICE}\n`);
});

describe("snap install and remove", () => {
  test.for(ANSWERS_IF_ABSENT)("answers `$command` as snapd does without the snap", ({ command, exitCode, says }) => {
    rmSync(join(root, DATA), { recursive: true });

    expect(run(command)).toEqual({ exitCode, output: expect.stringContaining(says) as string, calls: "" });
    expect(globSync("var/tmp/.drillbook-*", { cwd: root })).toEqual([]);
  });

  test.for(ANSWERS_IF_INSTALLED)("answers `$command` as snapd does with the snap", ({ command, exitCode, says }) => {
    expect(run(command)).toEqual({ exitCode, output: expect.stringContaining(says) as string, calls: "" });
  });

  test("needs --classic on a replacement machine", () => {
    const { command, exitCode, says } = ANSWER_ON_NEW_MACHINE;
    write(`${DATA}/var/lock/never-started`);

    expect(run(command)).toEqual({ exitCode, output: expect.stringContaining(says) as string, calls: "" });
    expect(run(`${command} --classic --channel 1.34/stable`).calls).toContain("systemctl start");
  });
});

describe("status", () => {
  test("lists voters and standbys, but no spares", () => {
    setMembers("voter", "stand-by", "spare");

    expect(run("microk8s status --wait-ready").output.split("\n")).toEqual([
      "microk8s is running",
      "high-availability: no",
      "  datastore master nodes: 10.0.0.1:19001",
      "  datastore standby nodes: 10.0.0.2:19001",
    ]);
  });

  test.each([
    ["microk8s status", 1],
    ["microk8s status -w --timeout=1", 1],
    ["microk8s stop; microk8s status --wait-ready", 0],
  ])("ends `%s` with %i if the API is down", (command, exitCode) => {
    stub("bin/curl", "exit 7");
    expect(run(command)).toMatchObject({ exitCode, output: expect.stringContaining("is not running") });
  });
});

describe("the cluster agent", () => {
  const admit = (request: string): number | undefined => run(`${SNAP}/cluster-agent.sh ${request}`).exitCode;

  test.each([
    ["-1", [0, 1]],
    ["600", [0, 0]],
    ["0", [1, 1]],
  ])("answers two uses of a token that lives for %s seconds with %j", (ttl, exitCodes) => {
    run(`microk8s add-node --token ${TOKEN} --token-ttl ${ttl}`);
    expect([admit(`10.0.0.3 ${TOKEN}`), admit(`10.0.0.4 ${TOKEN}`)]).toEqual(exitCodes);
  });

  test("admits several nodes with a persistent token", () => {
    write(`${DATA}/credentials/persistent-cluster-tokens.txt`, `${TOKEN}\n`);
    expect([admit(`10.0.0.3 ${TOKEN}`), admit(`10.0.0.4 ${TOKEN}`)]).toEqual([0, 0]);
  });

  test.each([
    ["a listed address", `10.0.0.2 ${TOKEN}`, 1],
    ["an unknown token", "10.0.0.3 b", 1],
    ["a wrong fingerprint", `10.0.0.3 ${TOKEN} 123`, 4],
  ])("refuses %s", (_, request, exitCode) => {
    run(`microk8s add-node --token ${TOKEN}`);
    expect(admit(request)).toBe(exitCode);
  });
});

test.each([
  ["microk8s leave", /^50 microk8s leave$/m],
  ["snap remove microk8s", /^15 snap remove$/m],
  ["microk8s start", /^\d+ microk8s start without a quorum$/m],
])("reports the wait that `%s` omits", (command, report) => {
  expect(run(`${command}; cat var/tmp/.drillbook-omitted-wait.*`).output).toMatch(report);
});

test("keeps the datastore if a join is refused", () => {
  stub("bin/ssh", "exit 4");

  expect(run(`microk8s join 10.0.0.2:25000/${TOKEN}`).exitCode).toBe(4);
  expect(existsSync(join(root, BACKEND, "open-1"))).toBe(true);
});

test.each([
  { roles: ["voter", "voter", "voter"], exitCode: 0, removesMember: true, keepsData: false },
  { roles: ["voter", "spare"], exitCode: 3, removesMember: false, keepsData: true },
  { roles: ["voter"], exitCode: 0, removesMember: false, keepsData: false },
])("ends `leave` with $exitCode among $roles", ({ roles, ...expected }) => {
  setMembers(...roles);
  const { calls, exitCode } = run("microk8s leave");

  const keepsData = existsSync(join(root, BACKEND, "open-1"));
  expect({ exitCode, keepsData, removesMember: calls.includes(".remove 10.0.0.1:19001") }).toEqual(expected);
});

test.each([
  ["n2", 1, []],
  ["n2 --force", 0, [".remove 10.0.0.2:19001", "delete node n2"]],
  ["10.0.0.2 --force", 0, [".remove 10.0.0.2:19001", "delete node n2"]],
  ["--force n2", 1, []],
  ["n9", 0, ["delete node n9"]],
  ["n3 --force", 1, []],
  ["10.0.0.3 --force", 1, [".remove 10.0.0.3:19001"]],
])("ends `remove-node %s` with %i, after %j", (args, exitCode, removals) => {
  const result = run(`microk8s remove-node ${args}`);

  expect(result.exitCode).toBe(exitCode);
  expect(result.calls.match(/(?:\.remove|delete) .*/g) ?? []).toEqual(removals);
});

test.each([
  ["microk8s dbctl restore a.tar.gz", 0, true],
  ["mv a.tar.gz b.tar.gz; microk8s dbctl restore b.tar.gz", 0, false],
  [`rm ${BACKEND}/kine.sock*; microk8s dbctl restore a.tar.gz`, 10, false],
])("ends `%s` with %i, and restores: %s", (command, exitCode, restores) => {
  stub(`${SNAP}/bin/k8s-dqlite`, 'mkdir "$7"');
  run("microk8s dbctl backup -o a");
  stub(`${SNAP}/bin/k8s-dqlite`, "[[ ! -d $7 ]] || touch restored");

  expect(run(command).exitCode).toBe(exitCode);
  expect(existsSync(join(root, "restored"))).toBe(restores);
});
