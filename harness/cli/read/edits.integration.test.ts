import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { beforeEach, expect, test } from "vitest";
import { parse } from "yaml";
import { setUpCommandLine } from "../../../fixtures/fakes/workers/command-line.ts";

const { drillbook, terminal } = setUpCommandLine([]);
const at = (name: string): string => join(terminal().cwd, name);
const sh = (text: string): string => `\n\`\`\`sh\n${text}\n\`\`\`\n`;
const currentPlan = () => parse(readFileSync(at("r.plan.yaml"), "utf8"));

const RUNBOOK = `# R\nOwner: SRE\n## Restore\nOn the workstation:${sh("sync")}Close the ticket.\n## Rollback\nOn the workstation:${sh("rm -rf /data")}`;
const RESTORE = { block: "sync", on: "workstation" };
const STEPS = [RESTORE, { text: "Close the ticket", skip: "paperwork" }];

beforeEach(async () => {
  writeFileSync(at("r.md"), RUNBOOK);
  writeFileSync(
    at("r.plan.yaml"),
    JSON.stringify({ runbook: "r.md", steps: STEPS, skip: { Rollback: "if it fails" } }),
  );
  await drillbook("read", "r.md", "--accept");

  const script = "git init && git add r.* && git -c user.name=t -c user.email=t@localhost commit -m plan";
  await execa("sh", ["-c", script], { cwd: at("") });
});

test.for([
  { from: "the ticket.", to: "the ticket now.", steps: STEPS, printed: "Confirmed: r.md:8: Close the ticket now." },
  { from: "## Rollback", to: "## Going back", steps: STEPS, printed: '"Going back" stays skipped' },
  { from: "Close the ticket.", to: "Tell the team.", steps: [RESTORE], printed: "Tell the team." },
])("needs only --accept after $from has become $to", async ({ from, printed, steps, to }) => {
  writeFileSync(at("r.md"), RUNBOOK.replace(from, to));

  expect(await drillbook("read", "r.md", "--accept")).toBe(0);
  expect(terminal().out()).toContain(printed);
  expect(currentPlan().steps).toEqual(steps);
});

test("needs no confirmation after the page's introduction has changed", async () => {
  writeFileSync(at("r.md"), RUNBOOK.replace("Owner: SRE", "Owner: DBA"));

  expect(await drillbook("read", "r.md")).toBe(0);
});

test("asks for the machines again after their section has got another heading", async () => {
  writeFileSync(at("r.md"), RUNBOOK.replace("## Restore", "## Restore on kv2"));

  expect(await drillbook("read", "r.md", "--accept")).toBe(3);
  expect(currentPlan().steps).toEqual([{ ...RESTORE, on: "?" }, STEPS[1]]);
});

test("asks about the new section if a skipped heading has gone", async () => {
  writeFileSync(at("r.md"), RUNBOOK.replace("Rollback", "Going back").replace("Restore", "Bring it back"));

  expect(await drillbook("read", "r.md", "--write")).toBe(3);
  expect(currentPlan().skip).toEqual({ "Going back": "?" });
  expect(currentPlan().steps).toEqual(STEPS);
});

test("asks about a block that has lost its skipped heading", async () => {
  writeFileSync(at("r.md"), RUNBOOK.replace("## Rollback", ""));

  expect(await drillbook("read", "r.md", "--accept")).not.toBe(0);
  expect(await drillbook("read", "r.md", "--write")).toBe(3);
  expect(currentPlan().steps.at(-1)).toEqual({ block: "rm -rf /data", on: "?" });
});

test("does not skip another section that has taken the place of a skipped one", async () => {
  writeFileSync(at("r.md"), RUNBOOK.replace("Rollback", "Clean up").replace("/data", "/tmp/a"));

  expect(await drillbook("read", "r.md", "--accept")).not.toBe(0);
  expect(currentPlan().skip).not.toHaveProperty("Clean up");
});
