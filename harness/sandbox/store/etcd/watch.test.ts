import { expect, test } from "vitest";
import type { WatchItem } from "../watches.ts";
import { decode, encode, type Message } from "./channel.ts";
import { RPC } from "./rpc.ts";
import { readWatchMessage } from "./watch.ts";

const header = { cluster_id: "1", member_id: "2", revision: "7" };
const malformed = [{ kind: "lost", reason: "a message that cannot be read" }] as const;
const key = "drillbook/key/ä";
const bytes = Buffer.from(key);

test.each<readonly [string, Message, readonly WatchItem[]]>([
  ["the creation of a watch", { header, created: true }, [{ kind: "created", revision: "7" }]],
  [
    "a put, whose type is left out, and a delete",
    {
      header,
      events: [
        { kv: { key: bytes, mod_revision: "9007199254740993", version: "1", value: Buffer.of(1) } },
        { type: "DELETE", kv: { key: bytes, mod_revision: "9007199254740994" } },
      ],
    },
    [
      {
        kind: "events",
        events: [
          { op: "put", key, revision: "9007199254740993" },
          { op: "delete", key, revision: "9007199254740994" },
        ],
      },
    ],
  ],
  [
    "a cancellation by compaction",
    { header: { cluster_id: "1", member_id: "2" }, canceled: true, compact_revision: "4" },
    [{ kind: "cancelled", reason: "compacted up to revision 4", compactRevision: "4" }],
  ],
  [
    "a cancellation for another reason",
    { header, canceled: true, cancel_reason: "etcdserver: permission denied" },
    [{ kind: "cancelled", reason: "etcdserver: permission denied", compactRevision: null }],
  ],
  ["progress, which holds no event", { header }, []],
  ["an event without a revision", { header, events: [{ kv: { key: bytes } }] }, malformed],
  ["an event without a key", { header, events: [{ type: "DELETE" }] }, malformed],
  ["an event of an unknown type", { header, events: [{ type: 2, kv: { key: bytes, mod_revision: "1" } }] }, malformed],
  ["an empty message", {}, malformed],
])("interprets %s", (_what, message, answer) => {
  expect(readWatchMessage(decode(RPC.watch.response, Buffer.from(encode(RPC.watch.response, message))) ?? {})).toEqual(
    answer,
  );
});
