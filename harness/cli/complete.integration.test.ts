import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa, execaNode } from "execa";
import { expect, test } from "vitest";

const DRILLBOOK = join(import.meta.dirname, "drillbook.js");

/** The last line of an answer that lets the shell complete file names if there is no suggestion. */
const FILES_ALLOWED = ":0";

/** Asks for completions as a shell does, in a project whose only drill throws if it is loaded. */
async function complete(...words: readonly string[]): Promise<readonly string[]> {
  using project = mkdtempDisposableSync(join(tmpdir(), "drillbook-complete-"));
  mkdirSync(join(project.path, "drills/restore"), { recursive: true });
  writeFileSync(join(project.path, "drills/restore/drill.ts"), 'throw new Error("loaded");');
  writeFileSync(join(project.path, "drillbook.config.json"), "{}");

  const { stdout } = await execaNode(DRILLBOOK, ["complete", "--", ...words], { cwd: project.path });
  return stdout.split("\n").map((line) => line.split("\t")[0] ?? "");
}

test.for([
  { words: ["hist"], expected: ["history"] },
  { words: ["run", "--see"], expected: ["--seed"] },
  { words: ["run", "res"], expected: ["restore"] },
  { words: ["rto", "etcd-quota-f"], expected: ["etcd-quota-full"] },
  { words: ["read", "res"], expected: [] },
])("suggests $expected for $words, and allows file names", async ({ expected, words }) => {
  expect(await complete(...words)).toEqual([...expected, FILES_ALLOWED]);
});

test("makes Bash fall back to file names", async () => {
  const { stdout: script } = await execaNode(DRILLBOOK, ["complete", "bash"]);

  const { stdout } = await execa("bash", { input: `${script}\ncomplete -p drillbook` });

  expect(stdout).toBe("complete -o default -F __drillbook_complete drillbook");
});
