import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import fc from "fast-check";
import { afterEach, beforeEach, expect, test } from "vitest";
import { secretFinder } from "../../core/index.ts";
import { MAX_OUTPUT_BYTES, openStepOutput, TAIL_CHARACTERS, type CapturedOutput } from "./step-output.ts";

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "drillbook-output-"));
});
afterEach(async () => rm(folder, { recursive: true }));

async function capture(file: string, chunks: readonly Uint8Array[], keptBytes?: number): Promise<CapturedOutput> {
  const output = openStepOutput(join(folder, "steps", file), secretFinder(["hunter2-hunter2"]), keptBytes);
  for (const chunk of chunks) output.write(chunk);
  return output.close();
}

test("writes the output byte for byte", async () => {
  const chunks = [Buffer.from([0xff, 0x00]), Buffer.from("text\r\n"), Buffer.from([])];
  await expect(capture("a.txt", chunks)).resolves.toMatchObject({ bytes: 8, error: null });
  await expect(readFile(join(folder, "steps/a.txt"))).resolves.toEqual(Buffer.concat(chunks));
});

test("writes an empty file when there is no output", async () => {
  await expect(capture("a.txt", [])).resolves.toEqual({
    bytes: 0,
    tail: "",
    stderrTail: "",
    redactions: 0,
    error: null,
  });
  await expect(readFile(join(folder, "steps/a.txt"), "utf8")).resolves.toBe("");
});

test("truncates the file at the limit, but not the byte count or the tail", async () => {
  const kept = await capture("a.txt", ["abcd", "efgh", "ijkl"].map(Buffer.from), 6);
  expect(kept).toEqual({ bytes: 12, tail: "abcdefghijkl", stderrTail: "", redactions: 0, error: null });
  await expect(readFile(join(folder, "steps/a.txt"), "utf8")).resolves.toBe(
    "abcdef\n[truncated: 6 more bytes were not saved]\n",
  );
});

test("limits the file to 10 MB by default", async () => {
  const chunk = Buffer.alloc(1_000_000, "x");
  const kept = await capture(
    "a.txt",
    Array.from({ length: 50 }, () => chunk),
  );

  expect(kept.bytes).toBe(50_000_000);
  const file = await readFile(join(folder, "steps/a.txt"));
  expect(file.length).toBeLessThan(MAX_OUTPUT_BYTES + 100);
  expect(file.subarray(MAX_OUTPUT_BYTES).toString()).toContain("truncated: 40000000 more bytes");
});

test("keeps a chunk whose buffer the caller reuses", async () => {
  const chunk = Buffer.from("first ");
  const output = openStepOutput(join(folder, "a.txt"), secretFinder());
  output.write(chunk);
  chunk.write("second");
  output.write(chunk);
  await expect(output.close()).resolves.toMatchObject({ tail: "first second" });
  await expect(readFile(join(folder, "a.txt"), "utf8")).resolves.toBe("first second");
});

test("returns an error instead of overwriting a file", async () => {
  await capture("a.txt", [Buffer.from("old")]);
  const kept = await capture("a.txt", [Buffer.from("new")]);
  expect(kept).toMatchObject({ bytes: 3, tail: "new", error: expect.stringContaining("EEXIST") });
  await expect(readFile(join(folder, "steps/a.txt"), "utf8")).resolves.toBe("old");
});

test("returns a tail of whole characters for any chunk size", async () => {
  const text = fc.string({ unit: "grapheme", maxLength: 30 }).map((part) => part.repeat(300));
  let file = 0;
  await fc.assert(
    fc.asyncProperty(text, fc.integer({ min: 1, max: 30_000 }), async (printed, chunkBytes) => {
      const bytes = Buffer.from(printed);
      const chunks = [];
      for (let at = 0; at < bytes.length; at += chunkBytes) chunks.push(bytes.subarray(at, at + chunkBytes));
      const { tail } = await capture(`${file++}.txt`, chunks);
      expect(printed.endsWith(tail)).toBe(true);
      expect(tail.isWellFormed()).toBe(true);
      expect(tail.length).toBeLessThanOrEqual(TAIL_CHARACTERS);
      // One less where the cut would have split a surrogate pair.
      expect(tail.length).toBeGreaterThanOrEqual(Math.min(printed.length, TAIL_CHARACTERS) - 1);
    }),
    { numRuns: 50 },
  );
});

test("redacts secrets in the file and the tail, and counts the original bytes", async () => {
  const key = `-----BEGIN PRIVATE KEY-----\n${"MIIE".repeat(400)}\n-----END PRIVATE KEY-----\n`;
  const printed = Buffer.from(`start hunter2-hunter2\n${key}${"x\n".repeat(50_000)}${key}B_TOKEN=MIIE end\n`);
  const whole = await capture("a.txt", [printed.subarray(0, 30), printed.subarray(30, 50), printed.subarray(50)]);
  expect(whole).toMatchObject({ bytes: printed.length, redactions: 4, error: null });
  const file = await readFile(join(folder, "steps/a.txt"), "utf8");
  expect(file.replaceAll("x\n", "")).toBe(
    "start [secret left out: value of a variable]\n[secret left out: private key]\n[secret left out: private key]\nB_TOKEN=[secret left out: named a secret] end\n",
  );

  const ending = "private key]\nB_TOKEN=[secret left out: named a secret] end\n";
  expect(whole.tail.slice(-ending.length)).toBe(ending);

  const cut = await capture("b.txt", [printed], 1000);
  expect(cut).toMatchObject({ bytes: printed.length, tail: whole.tail });
  expect(await readFile(join(folder, "steps/b.txt"), "utf8")).not.toMatch(/hunter2|MIIE/);
});

test("hides a private key that began before the tail", async () => {
  const { tail } = await capture("a.txt", [
    Buffer.from("x".repeat(100_000)),
    Buffer.from("MIIE\n-----END PRIVATE KEY-----\nend\n"),
  ]);

  expect(tail).not.toContain("MIIE");
  expect(tail).toMatch(/end\n$/);
});

test("keeps the reason of a Go program's crash in the tail, and its stacks in the file", async () => {
  const stack = "\ngoroutine 1 gp=0xc0 m=0 [syscall]:\nruntime.cgocall(0x7b)\n\truntime/cgocall.go:167 +0x4b\n";
  const text = `Assertion failed.\nSIGABRT: abort\n${stack.repeat(100)}\nrax    0x0\nrflags 0x246\ncleaning up\n`;
  const { tail } = await capture("a.txt", [Buffer.from(text)]);

  expect(tail).toBe("Assertion failed.\nSIGABRT: abort\n[stack traces left out]\ncleaning up\n");
  await expect(readFile(join(folder, "steps/a.txt"), "utf8")).resolves.toBe(text);
});
