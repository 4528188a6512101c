import { truncateSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { writeFiles } from "../../fixtures/helpers/sites/write-files.ts";
import { LIMITS } from "./limits.ts";
import { decodeText, readScriptFile, readTextFile } from "./text-file.ts";

function fileWith(text: string): string {
  return join(writeFiles({ file: text }), "file");
}

test("removes a byte order mark", () => {
  expect(readTextFile(fileWith("\ufeff# Café"))).toBe("# Café");
});

test.for([
  ["UTF-16", Buffer.from("\ufeffa", "utf16le")],
  ["Windows-1252", Buffer.from("café", "latin1")],
] as const)("refuses a file in %s", ([, bytes]) => {
  expect(() => decodeText(bytes, "a.md")).toThrow("a.md is not UTF-8 text. Save it as UTF-8.");
});

test("refuses a file beyond the limit on its size", () => {
  const file = fileWith("");
  truncateSync(file, LIMITS.textBytes + 1);

  expect(() => readTextFile(file, "a.md")).toThrow("a.md has more than 5 MB.");
});

test.for([
  ["\ufeff#!/bin/sh\nls\n", "a.sh:1: The script starts with a byte order mark"],
  ["#!/bin/sh\nls\r\n", "a.sh:2: The line ends in a carriage return"],
  ["#!/bin/sh\rls\r", "a.sh:1: The line ends in a carriage return"],
] as const)("refuses the script %j", ([text, message]) => {
  expect(() => readScriptFile(fileWith(text), "a.sh")).toThrow(message);
});

test("accepts a carriage return within a line of a script", () => {
  expect(readScriptFile(fileWith("tr -d '\r'\n"), "a.sh")).toBe("tr -d '\r'\n");
});
