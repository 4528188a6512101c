/** The published table of invariants is that of the code, and every invariant says what it rests on. */
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { invariantsDocument } from "../../../scripts/record/invariants.ts";
import { CHECKS } from "./index.ts";

// `npx vitest run harness/judge/checks/invariants.test.ts -u` writes it anew after a wanted change.
test("docs/reference/checks.md is that of the code", async () => {
  await expect(invariantsDocument()).toMatchFileSnapshot("../../../docs/reference/checks.md");
});

test("the ledger knows the id of every check", async () => {
  const source = [
    "/** Generated from harness/judge/checks by `npx vitest run invariants -u`. Do not edit. */",
    "export const CHECK_IDS = [",
    ...Object.keys(CHECKS).map((id) => `  "${id}",`),
    "] as const;\n",
  ];
  await expect(source.join("\n")).toMatchFileSnapshot("../../ledger/check-ids.ts");
});

test.each(Object.entries(CHECKS))("%s names a public address, or a heading of this project", (_id, { source }) => {
  if (/^https:\/\/[a-z0-9.-]+\/\S*$/.test(source)) return;
  const [file = "", heading] = source.split("#");
  const path = fileURLToPath(new URL(`../../../${file}`, import.meta.url));
  expect(existsSync(path)).toBe(true);
  const headings = [...readFileSync(path, "utf8").matchAll(/^#+ (.+)$/gm)].map(([, text = ""]) =>
    text
      .toLowerCase()
      .replace(/[^a-z0-9 -]/g, "")
      .replaceAll(" ", "-"),
  );
  expect(headings).toContain(heading);
});
