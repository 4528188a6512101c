import fc from "fast-check";
import { expect, test } from "vitest";
import { walRecordsOf } from "./member-files.ts";
import "../../../../fixtures/helpers/vitest/property-seed.ts";

/** A record as etcd frames it (server/storage/wal/encoder.go, encodeFrameSize). */
function framed(data: Uint8Array): Buffer {
  const padding = (8 - (data.length % 8)) % 8;
  const frame = Buffer.alloc(8);
  const top = padding === 0 ? 0n : BigInt(0x80 | padding) << 56n;

  frame.writeBigUInt64LE(BigInt(data.length) | top);
  return Buffer.concat([frame, data, Buffer.alloc(padding)]);
}

test("finds every complete record, and none in the trailing zeros", () => {
  const records = fc.array(fc.uint8Array({ minLength: 1, maxLength: 40 }), { maxLength: 10 });
  fc.assert(
    fc.property(records, fc.nat(64), (payloads, zeros) => {
      const segment = Buffer.concat([...payloads.map(framed), Buffer.alloc(zeros)]);
      const found = walRecordsOf(segment).map(({ bytes, offset }) => [...segment.subarray(offset, offset + bytes)]);
      expect(found).toEqual(payloads.map((payload) => [...payload]));
    }),
  );
});

test("ignores a truncated record", () => {
  const segment = Buffer.concat([framed(Buffer.from("whole")), framed(Buffer.from("cut off")).subarray(0, 12)]);
  expect(walRecordsOf(segment)).toHaveLength(1);
});
