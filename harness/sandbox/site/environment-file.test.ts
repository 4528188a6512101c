import { existsSync } from "node:fs";
import { execaSync } from "execa";
import fc from "fast-check";
import { expect, test } from "vitest";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { parseEnvironmentFile } from "./environment-file.ts";

/** It reads environment.d with systemd's parser of `EnvironmentFile=`, and prints the variables. */
const GENERATOR = "/usr/lib/systemd/user-environment-generators/30-systemd-environment-d-generator";

test.for([
  ["A=prod#2", "prod#2"],
  ['A="a" # note', "a# note"],
  ["A='a' \"b\"", "ab"],
  ['A=a"b"', 'a"b"'],
  ['A="a\n# b"', "a\n# b"],
  [" A = a \r\n", "a"],
  ["A=a,\\\nb", "a,b"],
  ["export A=a", undefined],
  ["\ufeffA=a", undefined],
] as const)("parses %j as systemd does", ([text, value]) => {
  expect(parseEnvironmentFile(text)["A"]).toBe(value);
});

test("agrees with the host's systemd on random files", (context) => {
  if (!existsSync(GENERATOR)) context.skip("Install systemd to compare with its parser.");

  const piece = fc.constantFrom("a", "b", " ", "\t", "=", '"', "'", "\\", "#", ";", "\n", "\r\n", "\nKV=", "export ");
  const files = fc.sample(fc.array(piece, { minLength: 4, maxLength: 12 }), { seed: 1, numRuns: 30 });
  // systemd before 254 continues a comment at a backslash.
  const texts = files.map((pieces) => `KV=${pieces.join("")}`).filter((text) => !/[#;].*\\\r?\n/.test(text));

  for (const text of texts) {
    const env = { XDG_CONFIG_HOME: writeFiles({ "environment.d/a.conf": text }) };
    const { stdout } = execaSync("bash", ["-c", `eval "$(${GENERATOR} | grep ^KV=)"; printf '%b.' "\${KV-}"`], { env });

    // The generator ignores an empty value, so an earlier one would stay.
    const value = parseEnvironmentFile(text)["KV"];
    if (value !== "" && !value?.includes("\\")) expect(`${value}.`, JSON.stringify(text)).toBe(stdout);
  }
});
