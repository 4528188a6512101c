import { describe, expect, test } from "vitest";
import type { StoredKey } from "../../../ledger/index.ts";
import type { ScanResult } from "../store.ts";
import { hashValue } from "../members.ts";
import type { Channel, RpcReply } from "./channel.ts";
import { RPC } from "./rpc.ts";
import { scanKeys } from "./status.ts";

const HEADER = { cluster_id: "1", member_id: "2", revision: "50" };
const bytes = (text: string): Buffer => Buffer.from(text);
const item = (key: string) => ({ key: bytes(key), mod_revision: "3", version: "2", value: bytes(`v:${key}`) });
const page = (keys: readonly string[], more: boolean): RpcReply => ({
  kind: "answer",
  body: { header: HEADER, ...(keys.length === 0 ? {} : { kvs: keys.map(item) }), ...(more ? { more } : {}) },
});

/** The reply of a member that has the marker, at another revision than the writer saw. */
const markerReply = (value = "f"): RpcReply => ({
  kind: "answer",
  body: { header: HEADER, kvs: [{ key: bytes("f"), mod_revision: "47", version: "1", value: bytes(value) }] },
});
const MARKER_HASH = hashValue("f");

type Calls = Pick<Channel, "call">;

/** Answers with the marker, then with these pages in turn, and the hash with `hash`. */
function memberOf(
  pages: readonly RpcReply[],
  hash: RpcReply = { kind: "deadline" },
  marker = markerReply(),
): { channel: Calls; calls: object[] } {
  const calls: object[] = [];
  const left = [marker, ...pages];
  const channel: Calls = {
    call: async (rpc, request) => {
      calls.push(request);
      return rpc === RPC.hashKv ? hash : (left.shift() ?? { kind: "deadline" });
    },
  };
  return { channel, calls };
}

async function read(channel: Calls, prefix = "k/"): Promise<{ keys: StoredKey[]; end: ScanResult }> {
  const marker = { key: "f", value: "f", revision: "50" };
  const reading = scanKeys(channel, { prefix, marker, timeoutMs: 1000 });
  const keys: StoredKey[] = [];

  for (;;) {
    const part = await reading.next();
    if (part.done === true) return { keys, end: part.value };
    keys.push(...part.value);
  }
}

describe("scanKeys", () => {
  test("reads local pages at the revision that the marker has on this member", async () => {
    const hash: RpcReply = {
      kind: "answer",
      body: { header: HEADER, hash: 5, compact_revision: "-1", hash_revision: "47" },
    };
    const { channel, calls } = memberOf([page(["k/a", "k/b"], true), page(["k/c"], false)], hash);
    const { keys, end } = await read(channel);

    expect(keys).toEqual(
      ["k/a", "k/b", "k/c"].map((key) => ({ key, valueHash: hashValue(`v:${key}`), revision: "3", version: "2" })),
    );
    expect(end).toEqual({
      complete: true,
      revision: "47",
      markerValueHash: MARKER_HASH,
      reason: null,
      stateHash: { revision: "47", compactRevision: "-1", hash: "5" },
    });

    const common = { range_end: bytes("k0"), limit: 1000, revision: "47", serializable: true };
    expect(calls.slice(0, 3)).toEqual([
      { key: bytes("f"), serializable: true },
      { key: bytes("k/"), ...common },
      { key: bytes("k/b\0"), ...common },
    ]);
  });

  test("completes without any key or state hash", async () => {
    const { channel } = memberOf([page([], false)]);
    expect(await read(channel)).toEqual({
      keys: [],
      end: { complete: true, revision: "47", markerValueHash: MARKER_HASH, reason: null, stateHash: null },
    });
  });

  test("reads all keys for an empty prefix", async () => {
    const { channel, calls } = memberOf([page([], false)]);
    await read(channel, "");
    expect(calls[1]).toMatchObject({ key: bytes("\0"), range_end: bytes("\0") });
  });

  test.each<[string, RpcReply, string | null, string]>([
    ["does not hold the marker", page([], false), null, "marker-missing"],
    ["holds another value there", markerReply("g"), hashValue("g"), "marker-missing"],
    ["does not answer", { kind: "deadline" }, null, "deadline"],
  ])("reads nothing from a member that %s", async (_, marker, markerValueHash, reason) => {
    const { channel, calls } = memberOf([page(["k/a"], false)], { kind: "deadline" }, marker);
    expect(await read(channel)).toEqual({
      keys: [],
      end: { complete: false, revision: null, markerValueHash, reason, stateHash: null },
    });
    expect(calls).toHaveLength(1);
  });

  test.each<[string, RpcReply, string]>([
    ["does not answer", { kind: "deadline" }, "deadline"],
    ["returns an error", { kind: "error", code: 11, message: "compacted" }, "compacted"],
    ["answers what is no range", { kind: "answer", body: {} }, "unreadable-answer"],
    [
      "has a key that cannot be read",
      { kind: "answer", body: { header: HEADER, kvs: [{ key: bytes("x") }] } },
      "unreadable-answer",
    ],
    ["has keys that are no list", { kind: "answer", body: { header: HEADER, kvs: "none" } }, "unreadable-answer"],
    ["promises more on an empty page", page([], true), "a page was empty but had `more` set"],
  ])("is incomplete when a later page %s", async (_, reply, reason) => {
    const { channel } = memberOf([page(["k/a"], true), reply]);
    const { keys, end } = await read(channel);
    expect(keys).toHaveLength(1);
    expect(end).toEqual({ complete: false, revision: null, markerValueHash: MARKER_HASH, reason, stateHash: null });
  });
});
