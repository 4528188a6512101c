import { expect, test } from "vitest";
import { LIMITS } from "./limits.ts";
import { parseYaml } from "./yaml-file.ts";

test.for([
  ["brackets", (depth: number) => `${"[".repeat(depth)}a${"]".repeat(depth)}`],
  ["dashes", (depth: number) => `${"- ".repeat(depth)}a`],
] as const)("accepts %s up to the limit on nesting, and refuses more", ([, nested]) => {
  expect(() => parseYaml("a.yaml", nested(LIMITS.nesting))).not.toThrow();

  for (const depth of [LIMITS.nesting + 1, 20_000]) {
    expect(() => parseYaml("a.yaml", `# a\n${nested(depth)}`)).toThrow(
      "a.yaml:2: Lists and maps are nested more than 100",
    );
  }
});

test.for(["", "  kv-2: {}\n"])("names an indentation of no-break spaces before %j", (rest) => {
  expect(() => parseYaml("a.yaml", `hosts:\n\u00a0\u00a0kv-1: {}\n${rest}`)).toThrow(/a\.yaml:2: .*U\+00A0/);
});
