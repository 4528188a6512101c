import { expect, test } from "vitest";
import { exitGuardOf } from "./exit-guard.ts";

test.for([
  { form: "else", script: "if tool; then\n  :\nelse\n  exit 1\nfi", lines: [4], guard: { line: 1, lastLine: 1 } },
  {
    form: "a negated condition",
    script: "if ! tool \\\n  --flag; then\n  exit 1\nfi",
    lines: [3],
    guard: { line: 1, lastLine: 2, isNegated: true },
  },
  { form: "||", script: "a\ntool || {\n  echo no\n  exit 1\n}", lines: [4], guard: { line: 2, lastLine: 2 } },
  {
    form: "a function's caller",
    script: "die() {\n  exit 1\n}\ntool || die",
    lines: [2, 4],
    guard: { line: 4, lastLine: 4 },
  },
  {
    form: "a test of $?",
    script: "a\ntool\nif [ $? -ne 0 ]; then\n  exit 1\nfi",
    lines: [4],
    guard: { line: 2, lastLine: 3 },
  },
  {
    form: "the inner of two conditions",
    script: "if a; then\n  if b; then\n    exit 1\n  fi\nfi",
    lines: [3],
    guard: { line: 2, lastLine: 2 },
  },
  { form: "no condition", script: "if tool; then\n  :\nfi\nexit 1", lines: [4], guard: undefined },
])("finds the guard of an exit after $form", ({ guard, lines, script }) => {
  expect(exitGuardOf(script, lines)).toEqual(guard);
});
