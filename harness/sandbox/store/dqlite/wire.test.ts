/** Tests dqlite's wire protocol against a fake node. */
import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { DQLITE_REPLIES, fakeDqliteNode } from "../../../../fixtures/fakes/cluster/dqlite-node.ts";
import { parseStatus, fetchStatus } from "./status.ts";
import {
  LEADER_REQUEST,
  MEMBERS_REQUEST,
  dumpRequest,
  sendRequests,
  parseDump,
  parseLeader,
  parseMembers,
} from "./wire.ts";

const FIRST = { name: "n1", peerUrl: "dqlite://127.0.0.1:9001" };
const SECOND = { name: "n2", peerUrl: "dqlite://127.0.0.2:9001" };

describe("sendRequests", () => {
  test("reads chunked replies in order over one connection", async () => {
    const members = DQLITE_REPLIES.members([["1", "127.0.0.1:9001", 0]]);
    await using node = await fakeDqliteNode(
      { 0: DQLITE_REPLIES.leader("1", "127.0.0.1:9001"), 16: members },
      { chunkBytes: 3 },
    );
    const reply = await sendRequests(node, [LEADER_REQUEST, MEMBERS_REQUEST], 5000);
    const bodies = reply.kind === "answers" ? reply.bodies : [];

    expect(bodies.map((body, index) => (index === 0 ? parseLeader(body) : parseMembers(body)))).toEqual([
      { id: "1" },
      [{ id: "1", address: "127.0.0.1:9001", role: "voter" }],
    ]);
    expect(node.connectionCount()).toBe(1);
  });

  test("returns the node's error message", async () => {
    await using node = await fakeDqliteNode({ 15: DQLITE_REPLIES.failure(5n, "failed to dump database") });
    const reply = await sendRequests(node, [dumpRequest("demo")], 5000);
    expect(reply).toEqual({ kind: "error", message: "failed to dump database" });
  });

  test("times out when the node is silent", async () => {
    await using node = await fakeDqliteNode({});
    expect(await sendRequests(node, [LEADER_REQUEST], 50)).toEqual({ kind: "deadline" });
  });

  test("tells a closed connection from a refused one", async () => {
    const node = await fakeDqliteNode({}, { closesAtOnce: true });
    expect(await sendRequests(node, [LEADER_REQUEST], 5000)).toMatchObject({ kind: "failure", stage: "sent" });

    await node[Symbol.asyncDispose]();
    expect(await sendRequests(node, [LEADER_REQUEST], 5000)).toEqual({
      kind: "failure",
      stage: "connecting",
      code: "ECONNREFUSED",
    });
  });
});

test("parses valid replies, and never throws for malformed ones", () => {
  const members = fc.array(
    fc.tuple(
      fc.bigInt({ min: 1n, max: 2n ** 64n - 1n }).map(String),
      fc.string({ unit: "grapheme" }),
      fc.integer({ min: 0, max: 2 }),
    ),
  );

  fc.assert(
    fc.property(members, (listed) => {
      const plain = listed.map(([id, address, role]) => [id, address.replaceAll("\0", ""), role] as const);
      const roles = ["voter", "stand-by", "spare"];
      const expected = plain.map(([id, address, role]) => ({ id, address, role: roles[role] }));
      expect(parseMembers(DQLITE_REPLIES.members(plain).body)).toEqual(expected);
    }),
  );

  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
      const body = Buffer.from(bytes);
      for (const read of [parseLeader, parseMembers, parseDump]) expect(() => read(body)).not.toThrow();
    }),
  );

  expect(parseMembers(DQLITE_REPLIES.members([["1", "a", 7]]).body)).toBeNull();
  expect(parseDump(DQLITE_REPLIES.dump([["demo", Buffer.from("bytes of it")]]).body)).toEqual([
    { name: "demo", bytes: Buffer.from("bytes of it") },
  ]);
});

describe("a member's status", () => {
  test("finds the member id by address, even without a leader", async () => {
    const members = DQLITE_REPLIES.members([
      ["7", "127.0.0.1:9001", 0],
      ["8", "127.0.0.2:9001", 2],
      ["9", "10.0.0.9:9001", 0],
    ]);
    const bodies = [DQLITE_REPLIES.leader("0", "").body, members.body];

    expect(parseStatus({ kind: "answers", bodies }, SECOND)).toMatchObject({
      node: "n2",
      answered: true,
      memberId: "8",
      leaderId: null,
      members: [
        { memberId: "7", name: "", peerUrls: [FIRST.peerUrl], isLearner: false },
        { memberId: "8", isLearner: true },
        { memberId: "9", clientUrls: [], peerUrls: ["dqlite://10.0.0.9:9001"] },
      ],
    });
  });

  test("is unanswered when the connection is refused", async () => {
    const node = await fakeDqliteNode({});
    await node[Symbol.asyncDispose]();

    const place = { name: "n1", peerUrl: `dqlite://${node.host}:${node.port}` };
    expect(await fetchStatus(place, node.ask, 5000)).toMatchObject({
      answered: false,
      reason: "connection-refused",
      members: null,
    });
  });

  test("is unanswered when the reply is malformed", () => {
    const bodies = [Buffer.alloc(0), Buffer.alloc(0)];
    expect(parseStatus({ kind: "answers", bodies }, FIRST)).toMatchObject({
      answered: false,
      reason: "unreadable-answer",
    });
    expect(parseStatus({ kind: "error", message: "bad protocol version" }, FIRST).reason).toBe("bad protocol version");
  });
});
