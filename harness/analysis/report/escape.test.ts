import fc from "fast-check";
import { expect, test } from "vitest";
import { HOSTILE_STRINGS } from "../../../fixtures/builders/reports/hostile.ts";
import { keepFirstChars, keepLastChars, escapeControls, escapeLine, escapeOutput } from "./escape.ts";

const CONTROL_CHARACTERS = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/u;

test("keeps ordinary text in any script", () => {
  for (const text of ["key/0001", "Größe", "שלום", "日本", "👍", "a\nb\tc"]) expect(escapeControls(text)).toBe(text);
});

test("shows control characters as code points", () => {
  expect(escapeControls("a\u001b[31mb\u0000\u202ec\ud800")).toBe("a\\u{1b}[31mb\\u{0}\\u{202e}c\\u{d800}");
  expect(escapeLine("a\nb\tc\r")).toBe("a\\nb\\tc\\u{d}");
});

test("escapes Unicode tag characters, and characters that XML forbids", () => {
  expect(escapeControls("a\u{e0041}\uffff")).toBe("a\\u{e0041}\\u{ffff}");
});

test("leaves no control character in a line, for any input", () => {
  for (const text of HOSTILE_STRINGS) expect(escapeLine(text)).not.toMatch(CONTROL_CHARACTERS);
  fc.assert(
    fc.property(
      fc.string({ unit: "binary" }),
      (text) => !/[\p{Cc}\p{Cs}\u202a-\u202e\u2066-\u2069]/u.test(escapeLine(text)),
    ),
  );
});

test("strips colours from output and keeps its lines", () => {
  expect(escapeOutput("\u001b[31mError:\u001b[0m no\r\n10 %\r20 %\n")).toBe("Error: no\n10 %\n20 %\n");
});

test("says how much is left out when it truncates", () => {
  expect(keepLastChars("abcdef", 2)).toBe("[4 characters left out]\nef");
  expect(keepFirstChars("abcdef", 2)).toBe("ab [4 characters left out]");
  expect(keepLastChars("ab", 2)).toBe("ab");
  expect(keepFirstChars("ab", 2)).toBe("ab");
});
