import fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  referenceCrc32,
  referenceCrc32c,
  referenceFnv1a,
  referenceXxhash32,
} from "../../../fixtures/builders/inspect/checksums.ts";
import { snapshotContent, lz4Frame } from "../../../fixtures/builders/inspect/dqlite-folder.ts";
import { crc32c, crc32HighestBitFirst, fnv1a64, xxhash32 } from "./checksums.ts";
import { unpackLz4Frame } from "./dqlite/lz4.ts";

const DIGITS = Buffer.from("123456789");

describe("published check values", () => {
  // From RFC 3720, the catalogue of parametrised CRC algorithms (CRC-32/ISCSI), and the pages of FNV-1a and xxHash.
  test("match for CRC-32C", () => expect(crc32c(DIGITS)).toBe(0xe3069283));
  // With an initial value of all ones, this is the catalogue's CRC-32/MPEG-2.
  test("match for CRC-32, highest bit first", () => expect(crc32HighestBitFirst(DIGITS, 0xffffffff)).toBe(0x0376e6e7));
  test("match for FNV-1a", () => expect(fnv1a64(Buffer.from("a"))).toBe(0xaf63dc4c8601ec8cn));
  test("match for xxHash-32", () => {
    expect(xxhash32(Buffer.alloc(0))).toBe(0x02cc5d05);
    expect(xxhash32(Buffer.from("abc"))).toBe(0x32d153ff);
  });
});

describe("checksums", () => {
  const bytes = fc.uint8Array({ maxLength: 200 }).map((array) => Buffer.from(array));
  test("agree with the reference implementations on random bytes", () => {
    fc.assert(
      fc.property(bytes, fc.nat(0xffffffff), (data, before) => {
        expect(crc32HighestBitFirst(data)).toBe(referenceCrc32(data));
        expect(crc32c(data, before)).toBe(referenceCrc32c(data, before));
        expect(fnv1a64(data)).toBe(referenceFnv1a(data));
        expect(xxhash32(data)).toBe(referenceXxhash32(data));
      }),
    );
  });
});

describe("LZ4", () => {
  test("unpacks a frame with a plain and a compressed block", () => {
    const unpacked = unpackLz4Frame(lz4Frame(snapshotContent()));
    expect(unpacked).toEqual({ content: snapshotContent(), hasChecksum: true });
  });

  // Made with lz4 1.9.4 of a text that repeats itself (`printf 'abcabcabcabcabcabcabcabcabc12345' | lz4 -c -BX --content-size`).
  test("unpacks a match that overlaps its own output", () => {
    const frame = Buffer.from(
      "04224d187c402000000000000000190d0000003f616263030005503132333435f6725e10000000000f2af8d1",
      "hex",
    );
    const unpacked = unpackLz4Frame(frame);
    expect(unpacked.content?.toString()).toBe("abcabcabcabcabcabcabcabcabc12345");
  });
});
