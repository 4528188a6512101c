import { execa } from "execa";
import { expect, test } from "vitest";
import { substituteCommand } from "./substitute.ts";

async function outputOf(command: string): Promise<string> {
  const { stdout } = await execa("bash", ["-c", command], { stripFinalNewline: false });
  return stdout;
}

test.for([
  ["$(printf '%s\\n' 'b 2.db' a.db | head -1)", "b 2.db"],
  ["FILE=$(basename $(echo /b/a.db))", "FILE=a.db"],
  ["--from=$(echo a=b)", "--from=a=b"],
] as const)("replaces the command in %j by its output", async ([word, expected]) => {
  expect(await substituteCommand(word, outputOf)).toBe(expected);
});

test.for(["/b/*.db", "pa$(s)", "$(a", "$(a) $(b)", "$(a);$(b)", "$(a)$(b)", "`a`", ""])(
  "leaves %j as it is",
  async (word) => {
    expect(await substituteCommand(word, outputOf)).toBe(word);
  },
);
