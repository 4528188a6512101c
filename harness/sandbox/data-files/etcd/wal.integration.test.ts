/** Compares the decoder with etcd's own. fixtures/data/wal-sweep/main.go recorded its result for each flipped bit. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { inMemoryFolder } from "../../../../fixtures/builders/inspect/folder.ts";
import { Inspector } from "../folder-view.ts";
import { readWalFile } from "./wal-frame.ts";
import { ReplayedWal } from "./wal.ts";

const sweep = (name: string): URL => new URL(`../../../../fixtures/data/wal-sweep/${name}`, import.meta.url);
/** The sweep had these zeros after the records. */
const ZEROS = Buffer.alloc(70_000);
const LAST = 44n;

/** Predicts the sweep's letter. etcd may also refuse a record that decodes, but contradicts the earlier ones. */
function predict(file: Buffer): { prediction: string; isContradictory: boolean } {
  const { records, damage } = readWalFile(file, 0);
  const log = new ReplayedWal(0n);
  const folder = new Inspector(inMemoryFolder({}));
  for (const record of records) folder.parse("wal", () => log.apply(record, "wal"));

  const isContradictory = folder.findings.length > 0;
  if (damage?.atStart === "refused") return { prediction: ".", isContradictory };

  const isCut = damage !== null && damage.atStart !== "end";
  const lostEntries = Number(LAST - log.lastIndex);
  return { prediction: String.fromCodePoint((isCut ? "a" : "A").charCodeAt(0) + lostEntries), isContradictory };
}

test("predicts what etcd 3.6 does after a flipped bit in the WAL", () => {
  const written = Buffer.concat([readFileSync(sweep("3.6.14.wal")), ZEROS]);
  const rows = readFileSync(sweep("3.6.14.txt"), "utf8").trim().split("\n");
  expect(rows.length).toBeGreaterThan(1200);

  let contradictionCount = 0;
  // Every third byte: each place within a record comes up, in another record.
  for (const row of rows.filter((_, offset) => offset % 3 === 0)) {
    const [byte = "", letters = ""] = row.split(" ");
    const offset = Number(byte);
    for (const [bit, letter] of letters.split("").entries()) {
      written[offset] = (written[offset] ?? 0) ^ (1 << bit);
      const { prediction, isContradictory } = predict(written);
      written[offset] = (written[offset] ?? 0) ^ (1 << bit);

      if (prediction !== letter && isContradictory && letter === ".") contradictionCount++;
      else expect(prediction, `byte ${offset}, bit ${bit}`).toBe(letter);
    }
  }

  // Most of these are changed record types.
  expect(contradictionCount).toBeLessThan(rows.length * 8 * 0.01);
});
