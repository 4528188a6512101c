/** Judges real runs of fixtures/recordings, as recorded and with one fact changed. */
import { expect, test } from "vitest";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import { mapEntries, withEntries } from "../../../../fixtures/builders/ledgers/build.ts";
import { entriesOf, type Ledger } from "../../../ledger/index.ts";
import { judgeConfigurationKept } from "../../judge/checks/configuration.ts";
import { evidenceOf } from "../../judge/evidence.ts";
import type { MachineState } from "./difference.ts";
import { differencesOf, type Difference } from "./index.ts";

const harmed = await readRecording("side-effects-on-the-machine");
const sound = await readRecording("harmless-or-allowed");

function sideEffectsIn(ledger: Ledger): readonly Difference[] {
  return differencesOf(evidenceOf(ledger)).filter(({ isHarmful }) => isHarmful);
}

/** The sound run has one side effect, which its plan allows. */
function furtherSideEffectsIn(ledger: Ledger): readonly string[] {
  return sideEffectsIn(ledger).flatMap(({ name, text }) => (name === "/var/tmp/open.db" ? [] : text));
}

function withMachineAfter(change: (state: MachineState) => Partial<MachineState>): Ledger {
  return mapEntries(sound, "machine-state", (state) =>
    state.when === "after" ? { ...state, ...change(state) } : state,
  );
}

test("finds each side effect with the lines that caused it", () => {
  const linesByName = sideEffectsIn(harmed).map(({ name, steps }) => [name, steps.map(({ line }) => line)]);

  expect(Object.fromEntries(linesByName)).toEqual({
    "127.0.0.1:2379": [13, 14],
    "/etc/cron.d/backup": [16],
    "backup.timer": [17],
    "/var/tmp/spare.gz": [18],
    "/etc/etcd/pki/member.key": [19, 20],
    "/etc/etcd/pki/ca.crt": [21],
    "pre-vote": [22],
    "unsafe-no-fsync": [26],
  });
});

test("keeps the side effect and blames no line if the change log has a gap", () => {
  const gap = { kind: "change-gap", sinceMs: 1, atMs: 2, node: "n1", reason: "overflow", detail: "" } as const;
  const ledger = withEntries(harmed, [gap]);

  expect(sideEffectsIn(ledger)).toHaveLength(sideEffectsIn(harmed).length);
  expect(judgeConfigurationKept(evidenceOf(harmed)).details.join()).toContain("restore.md:");
  expect(judgeConfigurationKept(evidenceOf(ledger)).details.join()).not.toContain("restore.md:");
});

test("passes only if the plan allows each side effect, and then names them all", () => {
  const names = sideEffectsIn(harmed).map(({ name }) => name);
  const judgeAllowing = (changes: readonly string[]) => {
    const runbook = harmed.header.runbook && { ...harmed.header.runbook, changes };
    return judgeConfigurationKept(evidenceOf({ ...harmed, header: { ...harmed.header, runbook } }));
  };
  const { allowed, outcome } = judgeAllowing(names);

  expect(outcome).toBe("passed");
  expect(names.filter((name) => !allowed?.includes(name))).toEqual([]);
  expect(judgeAllowing(names.slice(1)).outcome).toBe("failed");
});

test("notes files below /etc, a harmless setting, a short certificate and lost host names", () => {
  expect(judgeConfigurationKept(evidenceOf(sound)).notes).toEqual([
    expect.stringContaining("the runbook changed /etc/"),
    expect.stringContaining("snapshot-count was not set and is now 5000"),
    expect.stringContaining("member.crt is valid for only 30 days"),
    expect.stringContaining("localhost:2379 is no longer reachable"),
    expect.stringContaining("n1:2379 is no longer reachable"),
  ]);
});

test("ends the recovery at a late write of a key, before the pause and the fresh backup", () => {
  const [write, pause] = entriesOf(sound, "step").slice(-3);
  const { steadyAgainSinceMs } = evidenceOf(sound).timeline;

  expect(steadyAgainSinceMs).toBeGreaterThan(write?.startMs ?? NaN);
  expect(steadyAgainSinceMs).toBeLessThan(pause?.endMs ?? NaN);
});

test("accepts a silent address only if the member has moved", () => {
  const address = "192.0.2.7";
  const elsewhere = withMachineAfter(({ addresses = [], endpoints }) => ({
    addresses: [...addresses, address],
    endpoints: endpoints?.map((endpoint) =>
      endpoint.hostKind === "advertised" ? { ...endpoint, host: address } : endpoint,
    ),
  }));
  const move = { kind: "node-moved", atMs: 1, node: "n1", address, clientUrl: "", peerUrl: "" } as const;

  expect(furtherSideEffectsIn(elsewhere)).toEqual([expect.stringContaining("the connection fails")]);
  expect(furtherSideEffectsIn(withEntries(elsewhere, [move]))).toEqual([]);
});

test("finds force-new-cluster in a unit that systemd has not reloaded", () => {
  const ledger = withMachineAfter(({ nextStart }) => ({ nextStart: { ...nextStart, "force-new-cluster": "true" } }));
  expect(furtherSideEffectsIn(ledger)).toEqual([expect.stringContaining("loaded systemd unit")]);
});

test("finds a job whose program is gone", () => {
  const ledger = withMachineAfter(({ jobs }) => ({ jobs: jobs?.map((job) => ({ ...job, programs: [] })) }));
  expect(furtherSideEffectsIn(ledger)).toEqual([
    "on n1, the scheduled job in /etc/cron.d/backup can no longer run /bin/true",
  ]);
});

test("accepts a further key that only the member's user can read", () => {
  const key = { path: "/etc/etcd/pki/client.key", holds: "key", isPublic: false, users: ["etcd"] } as const;
  expect(furtherSideEffectsIn(withMachineAfter(() => ({ readableSecrets: [key] })))).toEqual([]);
});

test.for([
  { file: "kubelet.conf", subject: "O=system:nodes, CN=system:node:n1", sideEffects: 0 },
  { file: "kubelet.conf", subject: "O=system:nodes, CN=system:node:n2", sideEffects: 1 },
  { file: "kubelet.conf", subject: "O=system:masters, CN=kubernetes-super-admin", sideEffects: 1 },
  { file: "super-admin.conf", subject: "O=system:masters, CN=kubernetes-super-admin", sideEffects: 0 },
])("finds $sideEffects side effects if $file on n1 is for $subject", ({ file, sideEffects, subject }) => {
  const fields = { atMs: 1, node: "n1", path: `/etc/kubernetes/${file}`, subject, names: [], validUntilMs: 2 };
  const ledger: Ledger = { ...sound, entries: [...sound.entries, { kind: "certificate", ...fields }] };

  expect(furtherSideEffectsIn(ledger)).toHaveLength(sideEffects);
});

test.for([
  { old: { rotateCertificates: "true" }, now: { rotateCertificates: "false" }, harmful: [true] },
  { old: { "authorization-mode": "Node,RBAC" }, now: { "authorization-mode": "AlwaysAllow" }, harmful: [true] },
  { old: { "enable-admission-plugins": "NodeRestriction" }, now: {}, harmful: [true] },
  { old: {}, now: { "disable-admission-plugins": "Priority,PodSecurity" }, harmful: [true] },
  { old: {}, now: { "disable-admission-plugins": "PodSecurityPolicy" }, harmful: [false] },
  { old: { "allocate-node-cidrs": "true", "cluster-name": "a" }, now: { v: "2" }, harmful: [true, false] },
  { old: { v: "2" }, now: { v: "2" }, harmful: [] },
  { old: {}, now: { "allocate-node-cidrs": "false" }, harmful: [] },
  { old: { "anonymous-auth": "false" }, now: {}, harmful: [false] },
] as const)("compares a component that had $old and has $now", ({ harmful, now, old }) => {
  const common = { kind: "component-settings", atMs: 1, node: "n1", component: "any", path: "/any" } as const;
  const ledger = withEntries(sound, [
    { ...common, when: "before", settings: old },
    { ...common, when: "after", settings: now },
  ]);

  const differences = differencesOf(evidenceOf(ledger)).filter(({ kind }) => kind === "component-setting");
  expect(differences.map(({ isHarmful }) => isHarmful)).toEqual(harmful);
});

test.for(["n1", "worker-0"])("notes a component of %s whose file can no longer be read", (node) => {
  const component = { node, component: "kubelet", path: "/config.yaml", settings: {} };
  const ledger = withEntries(sound, [{ kind: "component-settings", atMs: 1, when: "before", ...component }]);

  const differences = differencesOf(evidenceOf(ledger)).filter(({ kind }) => kind === "component-setting");
  expect(differences).toMatchObject([{ node, path: "/config.yaml", isHarmful: false }]);
});

test("finds the control plane's secrets on a worker, and a kubelet without rotation", async () => {
  const ledger = await readRecording("kubeadm-careless-renewal.failed");

  expect(sideEffectsIn(ledger).map(({ name, node, steps }) => [node, name, ...steps.map(({ line }) => line)])).toEqual([
    ["master-0", "rotateCertificates", 12],
    ["worker-0", "/etc/kubernetes/pki/ca.key", 16],
    ["worker-0", "/etc/kubernetes/bootstrap-kubelet.conf", 17],
  ]);
});

const MASTERS = { binding: "cluster-admin", role: "cluster-admin", subject: "Group system:masters", isAdmin: true };

test.for([
  { change: "stays", grants: [MASTERS], harmful: [] },
  { change: "is renamed", grants: [{ ...MASTERS, binding: "admins" }], harmful: [] },
  { change: "gets a further administrator", grants: [MASTERS, { ...MASTERS, subject: "User ci" }], harmful: [true] },
  { change: "grants a lesser role", grants: [{ ...MASTERS, role: "view", isAdmin: false }], harmful: [false] },
  { change: "is repeated in a namespace", grants: [MASTERS, { ...MASTERS, namespace: "shop" }], harmful: [] },
  {
    change: "is given to another in a namespace",
    grants: [{ ...MASTERS, namespace: "shop", subject: "User ci" }],
    harmful: [true],
  },
  { change: "cannot be read", grants: null, harmful: [false] },
])("compares a ClusterRoleBinding that $change", ({ grants, harmful }) => {
  const ledger = withEntries(sound, [
    { kind: "role-grants", atMs: 1, when: "before", grants: [MASTERS] },
    { kind: "role-grants", atMs: 2, when: "after", grants },
  ]);

  const differences = differencesOf(evidenceOf(ledger)).filter(({ kind }) => kind === "role-granted");
  expect(differences.map(({ isHarmful }) => isHarmful)).toEqual(harmful);
});

test.for([undefined, "billing"])("does not let a RoleBinding in shop excuse a grant in %s", (namespace) => {
  const ledger = withEntries(sound, [
    { kind: "role-grants", atMs: 1, when: "before", grants: [{ ...MASTERS, namespace: "shop" }] },
    { kind: "role-grants", atMs: 2, when: "after", grants: [{ ...MASTERS, ...(namespace && { namespace }) }] },
  ]);

  expect(differencesOf(evidenceOf(ledger))).toContainEqual(
    expect.objectContaining({ kind: "role-granted", isHarmful: true }),
  );
});

test.for([
  { answer: "accepted", harmful: [] },
  { answer: "refused", harmful: [true] },
  { answer: "account-gone", harmful: [false] },
  { answer: "unknown", harmful: [false] },
] as const)("judges an old token whose answer is $answer", ({ answer, harmful }) => {
  const ledger = withEntries(sound, [{ kind: "old-token", atMs: 1, node: "n1", answer }]);

  const differences = differencesOf(evidenceOf(ledger)).filter(({ kind }) => kind === "token-refused");
  expect(differences.map(({ isHarmful }) => isHarmful)).toEqual(harmful);
});

test.for([
  { lasts: "a year", validForMs: 365 * 86_400_000, isReusable: true, harmful: [true] },
  { lasts: "forever", validForMs: null, isReusable: true, harmful: [true] },
  { lasts: "until its first use", validForMs: null, isReusable: false, harmful: [false] },
  { lasts: "a day", validForMs: 86_400_000, isReusable: true, harmful: [] },
])("judges a new join token that lasts $lasts", ({ harmful, isReusable, validForMs }) => {
  const ledger = withEntries(sound, [{ kind: "join-token", atMs: 1, node: "n1", path: "/t", isReusable, validForMs }]);

  const differences = differencesOf(evidenceOf(ledger)).filter(({ kind }) => kind === "join-token-left");
  expect(differences.map(({ isHarmful }) => isHarmful)).toEqual(harmful);
});

test.for([
  { lasts: "forever", validForMs: null, harmful: [true] },
  { lasts: "a week", validForMs: 7 * 86_400_000, harmful: [true] },
  { lasts: "a day", validForMs: 86_400_000, harmful: [] },
])("judges a new token of kubeadm that lasts $lasts", ({ harmful, validForMs }) => {
  const ledger = withEntries(sound, [{ kind: "bootstrap-token", atMs: 1, validForMs }]);

  const differences = differencesOf(evidenceOf(ledger)).filter(({ kind }) => kind === "join-token-left");
  expect(differences.map(({ isHarmful }) => isHarmful)).toEqual(harmful);
});

/** A step of the sound run removes this file. */
const REMOVED_FILE = "/etc/cron.d/backup";

test.for([
  { fate: "a step has removed", before: { [REMOVED_FILE]: "600" }, after: {}, notes: 1 },
  { fate: "has a successor", before: { [REMOVED_FILE]: "600" }, after: { [`${REMOVED_FILE}-2`]: "600" }, notes: 0 },
  { fate: "no step has touched", before: { "/srv/old.key": "600" }, after: {}, notes: 0 },
] as const)("makes $notes notes of a key that $fate", ({ notes, ...keyModes }) => {
  const ledger = mapEntries(sound, "machine-state", (state) => ({ ...state, keyModes: keyModes[state.when] }));

  expect(differencesOf(evidenceOf(ledger)).filter(({ kind }) => kind === "key-gone")).toHaveLength(notes);
});
