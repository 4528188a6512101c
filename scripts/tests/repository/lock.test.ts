/** package-lock.json as `npm ci` wants it, on every platform, and without addresses of any registry. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { missingLockEntries, type Lockfile } from "../../lock-gaps.ts";

function readLock(path: string): Lockfile {
  return JSON.parse(readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8")) as Lockfile;
}

const lock = readLock("package-lock.json");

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

const LOCKFILES = ["package-lock.json", "website/package-lock.json", "scripts/mutation/package-lock.json"];

test.for(LOCKFILES)("stores no registry address in %s", (path) => {
  expect(Object.entries(readLock(path).packages).filter(([, entry]) => "resolved" in entry)).toEqual([]);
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
