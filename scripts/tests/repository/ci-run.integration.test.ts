/** Checks what `.ci/run` says at the end of its log, in a clone whose npm tasks are one line each. */
import { cpSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";

const PASSING_TASKS = {
  check: "true",
  test: "true",
  "test:integration": "true",
  "test:package": "true",
  "test:drills": "echo drills ran",
};

/** Returns the exit code, the log, and the part of the log after the last task. */
async function runCi(
  tasks: Partial<typeof PASSING_TASKS>,
  firstLimitSeconds?: number,
): Promise<{ exitCode: number | undefined; log: string; summary: string }> {
  using clone = mkdtempDisposableSync(join(tmpdir(), "drillbook-ci-"));
  const script = join(clone.path, ".ci/run");
  cpSync(new URL("../../../.ci/run", import.meta.url), script);
  writeFileSync(join(clone.path, "package.json"), JSON.stringify({ scripts: { ...PASSING_TASKS, ...tasks } }));

  if (firstLimitSeconds !== undefined) {
    writeFileSync(script, readFileSync(script, "utf8").replace(/^task .*? npm/m, `task ${firstLimitSeconds} npm`));
  }

  const { exitCode, stdout: log } = await execa("bash", [script], { reject: false });
  return { exitCode, log, summary: log.split(/^=== .* took \d+ s$/m).at(-1) ?? "" };
}

test("passes if every task passes", async () => {
  const { exitCode, summary } = await runCi({});

  expect(summary).toMatch(/^\nCI passed in \d+ s\.$/);
  expect(exitCode).toBe(0);
});

test("goes on after a failed task, and ends with that task's last lines, without addresses", async () => {
  const { exitCode, log, summary } = await runCi({ "test:integration": "echo FAIL https://example.com/a; exit 7" });

  expect(log).toContain("drills ran");
  expect(summary).toContain("FAIL <address>/a");
  expect(summary).toMatch(/CI failed: npm run --silent test:integration exited with 7 after \d+ s;$/);
  expect(exitCode).toBe(1);
});

test("stops a task that hangs at its time limit, says so, and runs the others", async () => {
  const { exitCode, log, summary } = await runCi({ check: "sleep 600 #" }, 2);

  expect(log).toContain("drills ran");
  expect(summary).toMatch(/npm run --silent check -- --static reached its time limit after \d+ s;/);
  expect(exitCode).toBe(1);
});
