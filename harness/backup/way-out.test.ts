import { existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { capturedTerminal } from "../../fixtures/workers/captured-terminal.ts";
import { removeCommands, scriptOf } from "./way-out.ts";

test("changes nothing if the copy fails", async () => {
  using terminal = capturedTerminal();
  const folder = join(terminal.cwd, "data");
  mkdirSync(folder);
  writeFileSync(join(folder, "db"), "");
  symlinkSync("unmounted-disk", join(folder, "wal"));

  const repairs = [{ name: "rebuild-database", explanation: "", commands: removeCommands(["db"]) }] as const;
  const script = scriptOf({ repairs, nextStep: "", keepsUpTo: 1n, lostEntries: 0n, mayLoseMore: false }, folder);

  await expect(execa("sh", ["-c", script.join("\n")], { cwd: folder })).rejects.toThrow("cp: ");
  expect(existsSync(join(folder, "db"))).toBe(true);
});
