import { expect, test } from "vitest";
import { commands, defineDrill, etcd, loseDisks, loseMajority } from "./index.ts";

const SOUND = { title: "t", cluster: etcd(), fault: loseMajority({ survivor: "leader" }) };

test("a drill takes its defaults from its fault and its cluster", () => {
  expect(defineDrill({ ...SOUND, cluster: etcd({ members: 5 }), objectives: { rto: "1m" } })).toMatchObject({
    detection: { kind: "no-member-serves" },
    objectives: { rto: "1m", rpo: "0s" },
    membership: { voters: 5 },
  });
});

test.each<[string, (options: never) => unknown, object]>([
  ["Did you mean runbook?", defineDrill, { ...SOUND, runbok: "a" }],
  ["cluster: is required", defineDrill, { ...SOUND, cluster: undefined }],
  ["fault: expected a call", defineDrill, { ...SOUND, fault: loseMajority }],
  ["objectives.rto: expected a duration", defineDrill, { ...SOUND, objectives: { rto: "60" } }],
  ['unknown node "n4"', defineDrill, { ...SOUND, fault: loseDisks({ targets: { nodes: ["n4"] } }) }],
  ["Did you mean members?", etcd, { member: 3 }],
  ["Did you mean n1?", etcd, { memberFlags: { m1: [] } }],
  ["the drill sets", etcd, { flags: ["--data-dir=/a"] }],
  ["data.snapshot: there is no such file", etcd, { data: { snapshot: "gone.db" } }],
  ["does not fit the quota", etcd, { data: { gigabytes: 3 } }],
  ["Did you mean a-follower?", loseMajority, { survivor: "follower" }],
  ["Did you mean leader?", loseDisks, { targets: "leeder" }],
  ["symptom: is required", commands, { effect: "e", targets: "one", run: "true" }],
])("refused: %s", (message, make, options) => expect(() => make(options as never)).toThrow(message));
