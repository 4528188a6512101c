import { expect, test } from "vitest";
import {
  commands,
  crashLoop,
  defineDrill,
  etcd,
  fillDisk,
  kill,
  kind,
  loseData,
  loseMachines,
  loseMajority,
  microk8s,
  playbook,
  runDrill,
  script,
  type Fault,
  type Platform,
} from "../../index.ts";
import { defineFault, definePlatform } from "../../extend.ts";

const WORKER = { nodes: ["worker-0"] };
const SOUND = { title: "t", cluster: etcd(), fault: loseMajority({ survivor: "leader" }) };
const FAULT = { id: "f", effect: "e", targets: "one", inject: async () => {}, symptoms: { s: async () => true } };
const withMember = (fields: object): object => ({ ...etcd(), member: { ...etcd().member, ...fields } });
const withProgram = (tool: unknown): object => ({ ...etcd(), programs: { tool } });

test("takes a drill's defaults from its fault and its cluster", () => {
  expect(defineDrill({ ...SOUND, cluster: etcd({ members: 5 }), objectives: { rto: "1m" } })).toMatchObject({
    detection: { kind: "no-member-serves" },
    objectives: { rto: "1m", rpo: "0s" },
    membership: { voters: 5 },
  });
});

test.for([etcd, microk8s])("mounts a small disk only for fillDisk, or if its size is given (%#)", (create) => {
  const diskBytesOf = (cluster: Platform, fault: Fault): number | undefined =>
    defineDrill({ title: "t", cluster, fault }).platform.member.disk?.bytes;

  expect(diskBytesOf(create(), fillDisk({ targets: "one" }))).toBe(2 ** 28);
  expect(diskBytesOf(create({ diskBytes: 2 ** 29 }), fillDisk({ targets: "one" }))).toBe(2 ** 29);
  expect(diskBytesOf(create({ diskBytes: 2 ** 29 }), kill({ targets: "one" }))).toBe(2 ** 29);
  expect(diskBytesOf(create(), kill({ targets: "one" }))).toBeUndefined();
});

test.each<[string, (options: never) => unknown, object]>([
  ["Did you mean runbook?", defineDrill, { ...SOUND, runbok: "a" }],
  ["cluster: is required", defineDrill, { ...SOUND, cluster: undefined }],
  ["fault: expected a call", defineDrill, { ...SOUND, fault: loseMajority }],
  ["objectives.rto: expected a duration", defineDrill, { ...SOUND, objectives: { rto: "60" } }],
  ["detection.reason: is required", defineDrill, { ...SOUND, detection: { kind: "none" } }],
  ["expected.reason: is required", defineDrill, { ...SOUND, expected: { kind: "failed", findings: ["converged"] } }],
  ["Did you mean writable?", defineDrill, { ...SOUND, service: [{ lost: 1, service: "writeable" }] }],
  ['unknown node "n4"', defineDrill, { ...SOUND, fault: loseData({ targets: { nodes: ["n4"] } }) }],
  ["the RPO must be above zero", defineDrill, { ...SOUND, backup: "backup.sh" }],
  ["runbook: expected a file, a function", defineDrill, { ...SOUND, runbook: { file: "a.sh" } }],
  ["Did you mean args?", (options) => script("a.sh", options), { arg: [] }],
  ["Did you mean groups?", (options) => playbook("a.yml", options), { group: {} }],
  ["spares: remove this option", etcd, { site: "../fixtures/data/sites/flags", spares: 1 }],
  ["Did you mean members?", etcd, { member: 3 }],
  ["Did you mean n1?", etcd, { memberFlags: { m1: [] } }],
  ["the drill sets", etcd, { flags: ["--data-dir=/a"] }],
  ["data.snapshot: there is no such file", etcd, { data: { snapshot: "gone.db" } }],
  ["Did you mean a-follower?", loseMajority, { survivor: "follower" }],
  ["Did you mean leader?", loseData, { targets: "leeder" }],
  ["symptom: is required", commands, { effect: "e", targets: "one", run: "true" }],
  ["Did you mean controlPlanes?", kind, { controlPlane: 3 }],
  ["Did you mean workloadKind?", microk8s, { workloadkind: "keys" }],
  ["crashLoop needs members that run as pods", defineDrill, { ...SOUND, fault: crashLoop({ targets: "one" }) }],
  ["needs a small data disk", defineDrill, { ...SOUND, cluster: kind(), fault: fillDisk({ targets: "one" }) }],
  [
    "The platform supports these faults: badNetwork, changeAddress, commands, damagedWhileDown,",
    defineDrill,
    { ...SOUND, cluster: microk8s() },
  ],
  [
    'the option "newAddresses" of loseMachines needs etcd',
    defineDrill,
    { ...SOUND, cluster: microk8s(), fault: loseMachines({ targets: "one", newAddresses: true }) },
  ],
  ["kill({ machine: true })", defineDrill, { ...SOUND, cluster: kind(), fault: kill({ targets: "one" }) }],
  ["cannot target a worker", defineDrill, { ...SOUND, cluster: kind(), fault: loseData({ targets: WORKER }) }],
  ['and "temporary"', defineDrill, { ...SOUND, cluster: kind(), fault: kill({ targets: WORKER, machine: true }) }],
  ['verify.0.on: unknown machine "n4"', defineDrill, { ...SOUND, verify: [{ name: "a", on: "n4", run: "true" }] }],
  ["verify.0.run: expected a command", defineDrill, { ...SOUND, verify: [{ name: "a", run: " " }] }],
  ["a fault needs a symptom", defineFault, { ...FAULT, symptoms: {} }],
  ["a temporary fault needs a `lift` function", defineFault, { ...FAULT, temporary: { forMs: 1 } }],
  ["Did you mean symptoms?", defineFault, { ...FAULT, symptom: {} }],
  ["Did you mean etcd?", definePlatform, { ...etcd(), store: "etdc" }],
  ["two machines are named n1", definePlatform, { ...etcd(), spares: ["n1"] }],
  ["member.dataDir: expected an absolute path", definePlatform, withMember({ dataDir: "data" })],
  ["member.runsAs.service: leave out .service", definePlatform, withMember({ runsAs: { service: "a.service" } })],
  ["programs.tool.sha256: is required", definePlatform, withProgram({ url: "https://example.com/tool" })],
  ["programs.tool.file: there is no such", definePlatform, withProgram({ file: "/nowhere" })],
])("rejects invalid options with: %s", (message, define, options) => {
  expect(() => define(options as never)).toThrow(message);
});

test.each<[string, string, object]>([
  ["Did you mean onEnd?", "etcd-quorum-loss", { reporters: [{ onEnded: () => {} }] }],
  ["Did you mean seed?", "etcd-quorum-loss", { sed: 1 }],
  ["Did you mean etcd-quorum-loss?", "etcd-quorum-los", {}],
])("rejects a call of runDrill with: %s", async (message, name, options) => {
  await expect(runDrill(name, options)).rejects.toThrow(message);
});
