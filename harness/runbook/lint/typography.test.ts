import { expect, test } from "vitest";
import { blocksOf } from "../index.ts";
import { findTypographicCharacters, lint } from "./index.ts";

const DASH = "typographic-dash";
const QUOTE = "typographic-quote";
const SPACE = "invisible-character";

const findingsOf = (text: string) => findTypographicCharacters("a.sh", [{ line: 1, text }]);

test.each([
  ["chown –R “etcd:” /a", [`1 ${DASH}`, `1 ${QUOTE}`]],
  ["tool --data‑dir /a", [`1 ${DASH}`]],
  ['tool "–f"', [`1 ${DASH}`]],
  ['OPTIONS="a –data-dir b"', [`1 ${DASH}`]],
  ["NAME=‘a’", [`1 ${QUOTE}`]],
  ["ls “$DIR”/*", [`1 ${QUOTE}`]],
  ["echo “a; b”", [`1 ${QUOTE}`]],
  ['echo "a”', [`1 ${QUOTE}`]],
  ["ls 'a’\nls 'b'", [`1 ${QUOTE}`]],
  ["tool \\\n\u00a0\u00a0--all", [`2 ${SPACE}`]],
  ["tool \\\u00a0\n  --all", [`1 ${SPACE}`]],
  ['rm "/a\u200b"', [`1 ${SPACE}`]],
  ["if [ a\u202f= b ]; then ls; fi", [`1 ${SPACE}`]],
  ['echo "$(ls –l)"', [`1 ${DASH}`]],
  ['ssh n1 "ls –l"', [`1 ${DASH}`]],
  ["ssh n1 <<E\nls\nls –l\nE", [`3 ${DASH}`]],
])("reports for %j the rules %j", (script, findings) =>
  expect(findingsOf(script).map(({ line, rule }) => `${line} ${rule}`)).toEqual(findings),
);

test.each([
  "ls # “a” –b\u00a0c",
  "# use –dry-run\nls",
  "logger 'a\u00a0b – “c”'",
  'logger "it’s “done” – ${NAME:-a – b}"',
  'echo "try –dry-run"',
  "echo it’s done – next",
  "cat >a <<E\n“a” – b\nE",
  `ssh n1 "echo 'try –dry-run'"`,
])("accepts %j", (script) => expect(findingsOf(script)).toEqual([]));

test("shows an invisible character by its code point", () =>
  expect(findingsOf("ls\u00a0-l")[0]?.message).toMatch(/^ls<U\+00A0>-l has/));

test.each(["\u00a0ls -l", "ls -l\u00a0", "\u200bls -l", "ls\u00a0-l"])("keeps %j as a command of its block", (text) => {
  const [block] = blocksOf(`\`\`\`\n${text}\n\`\`\`\n`, "r.md");
  expect(block?.commands).toMatchObject([{ text }]);
});

test("reports a flag with a dash in prose, but not in a comment", () => {
  const page = "Add –dry-run.\n\n```sh\nls # or –dry-run\n```\n";
  expect(lint(page, "r.md")).toMatchObject([{ line: 1, rule: DASH }]);
});
