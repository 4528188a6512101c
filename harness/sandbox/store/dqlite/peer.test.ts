import { expect, test } from "vitest";
import { DQLITE_REPLIES, fakeDqliteNode, type FakeDqliteNode } from "../../../../fixtures/fakes/cluster/dqlite-node.ts";
import { makeAuthority, type Credentials } from "../authority.ts";
import { openPeer } from "./peer.ts";
import { LEADER_REQUEST } from "./wire.ts";

const PAIRS = { old: await issuePair("old"), new: await issuePair("new"), no: undefined };

async function issuePair(name: string): Promise<Credentials> {
  const authority = await makeAuthority(`${name} ca`);
  return authority.issue({ name, usages: ["server", "client"] });
}

async function startMember(pair: Credentials | undefined, port = 0): Promise<FakeDqliteNode> {
  const tls = pair && { cert: pair.certificate, key: pair.key, ca: pair.authority, requestCert: true };
  return fakeDqliteNode({ 0: DQLITE_REPLIES.leader("1", "127.0.0.1:19001") }, { port, tls });
}

function fileOf(pair: Credentials | undefined, name: string): string {
  if (pair === undefined) throw new Error("no such file");
  return name === "cluster.crt" ? pair.certificate : pair.key;
}

test.each([
  ["answers", "old", "no"],
  ["answers", "old", "new"],
  ["answers", "new", "new"],
  ["failure", "new", "no"],
] as const)("gets %s if the member uses the %s certificate, and its folder has %s one", async (kind, used, stored) => {
  let inFolder: Credentials | undefined;
  const readFile = (name: string): string => fileOf(inFolder, name);

  await using member = await startMember(PAIRS.old);
  const ask = openPeer(() => ({ peerUrl: `dqlite://${member.host}:${member.port}` }), readFile);
  inFolder = PAIRS.old;
  expect(await ask([LEADER_REQUEST], 5000)).toMatchObject({ kind: "answers" });

  await member[Symbol.asyncDispose]();
  await using _restarted = await startMember(PAIRS[used], member.port);
  inFolder = PAIRS[stored];

  expect(await ask([LEADER_REQUEST], 5000)).toMatchObject({ kind });
});

test.each(["old", "no"] as const)("asks through a relay, with %s certificate, until the member stops", async (used) => {
  await using member = await startMember(PAIRS[used]);
  const route = { peerUrl: `dqlite://${member.host}:${member.port}`, networkPrefix: [] };
  const ask = openPeer(
    () => route,
    (name) => fileOf(PAIRS[used], name),
  );

  expect(await ask([LEADER_REQUEST], 20_000)).toMatchObject({ kind: "answers" });

  await member[Symbol.asyncDispose]();
  expect(await ask([LEADER_REQUEST], 20_000)).toEqual({ kind: "failure", stage: "connecting", code: "ECONNREFUSED" });
});
