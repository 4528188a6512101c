/** Enforces a size budget for non-test code. Explain any increase in the commit message. */
import { globSync, readFileSync } from "node:fs";
import process from "node:process";

const BUDGET = [
  { folders: ["harness"], lines: 47_300, files: 370 },
  { folders: ["harness", "scripts", "scenarios", "fixtures"], lines: 60_400, files: 570 },
];

for (const { files: maxFiles, folders, lines: maxLines } of BUDGET) {
  const files = globSync(folders.map((folder) => `${folder}/**/*.{ts,js,mjs}`)).filter(
    (file) => !file.includes(".test."),
  );
  const lines = files.reduce((sum, file) => sum + readFileSync(file, "utf8").split("\n").length - 1, 0);
  const isOverBudget = lines > maxLines || files.length > maxFiles;
  if (isOverBudget) process.exitCode = 1;
  const sizeText = `${lines} of ${maxLines} lines, ${files.length} of ${maxFiles} files`;
  process.stdout.write(`${folders.join(", ")}: ${sizeText}${isOverBudget ? ": OVER BUDGET, delete something" : ""}\n`);
}
