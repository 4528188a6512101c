/** package-lock.json as `npm ci` wants it, on every platform, and without addresses of any registry. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { missingLockEntries, type Lockfile } from "./lock-gaps.ts";

const text = readFileSync(new URL("../package-lock.json", import.meta.url), "utf8");
const lock = JSON.parse(text) as Lockfile;

test("locks the optional packages of every platform (node scripts/lock-gaps.ts --fill)", () => {
  expect(Object.keys(missingLockEntries(lock))).toEqual([]);
});

test("detects a missing optional package and its platform", () => {
  const path = "node_modules/@oxlint/binding-linux-x64-musl";
  const { [path]: taken, ...packages } = lock.packages;
  const version = taken !== undefined && "version" in taken ? taken.version : undefined;
  expect(version).toBeTypeOf("string");
  expect(missingLockEntries({ packages })).toEqual({
    [path]: { version, cpu: ["x64"], dev: true, libc: ["musl"], optional: true, os: ["linux"] },
  });
});

test("stores no registry address", () => {
  expect(Object.entries(lock.packages).filter(([, entry]) => "resolved" in entry)).toEqual([]);
});

test("pins Node and every runtime package by checksum", () => {
  const used = Object.entries(lock.packages).filter(([path, { dev }]) => path !== "" && dev !== true);
  expect(used.filter(([, entry]) => !("integrity" in entry)).map(([path]) => path)).toEqual([]);
  // Pin each platform's package. The package `node` would fetch one at install time, without a checksum.
  expect(used.map(([path]) => path)).toEqual(
    expect.arrayContaining(
      ["linux-arm64", "linux-x64", "bin-darwin-arm64", "darwin-x64"].map((name) => `node_modules/node-${name}`),
    ),
  );
});
