import { expect, test } from "vitest";
import { parse } from "yaml";
import { mapEntries, withSpec } from "../../../fixtures/builders/ledgers/build.ts";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { judge, type DrillResult, type Promises } from "../judge/index.ts";
import type { Ledger } from "../../ledger/index.ts";
import { renderJunit } from "./junit.ts";
import { runReport, type RunReport } from "./run-report.ts";
import { renderSummary } from "./summary.ts";
import { renderCause } from "./verdict.ts";

const TWO_CAUSES = await readRecording("no-bump-and-open-snapshot");
const RESULT = judge(TWO_CAUSES);
const REPORT = runReport(TWO_CAUSES, RESULT);

const STOPPED = await readRecording("no-chown");
const STOPPED_RESULT = judge(STOPPED);

function reportOf(ledger: Ledger): RunReport {
  return runReport(ledger, judge(ledger));
}

function linesByBlock({ blocks }: RunReport): readonly (readonly number[])[] {
  return blocks.map(({ locations }) => locations.map(({ line }) => line));
}

test("gives each cause its own line, fix and waiver", () => {
  expect(renderCause(REPORT)).toMatchInlineSnapshot(`
    "The cluster and its data came back, but the restore caused a revision rollback in etcd.

      Watches missed 120 acknowledged writes because of a revision rollback.

      Problem 1 of 2

      etcd-restore.md
       66 | sudo etcdutl snapshot restore /tmp/restore.db \\
       67 |   --name <NODE_NAME> \\
       68 |   --initial-cluster "$CLUSTER" \\
       69 |   --initial-cluster-token restored-<TICKET> \\
       70 |   --initial-advertise-peer-urls https://<NODE_IP>:2380 \\
       71 |   --data-dir /var/lib/etcd
      ran | sudo etcdutl snapshot restore /tmp/restore.db \\
          |   --name $NODE_NAME \\
          |   --initial-cluster "$CLUSTER" \\
          |   --initial-cluster-token restored-INC-1 \\
          |   --initial-advertise-peer-urls https://$NODE_ADDRESS:2380 \\
          |   --data-dir /var/lib/etcd
          | ^ restored without a revision bump

      In this drill, the backup was 6.4 s and 319 revisions old at the time of the fault.
      Restoring a fresh one hides the problem, because etcd soon reaches its old revision again.

      help: Restore with --bump-revision 1000000000 --mark-compacted.
            If all your clients restart their watches, add \`revisions: may-go-back\` under \`promises:\` in etcd-restore.plan.yaml.

      Problem 2 of 2. On n1, every user can now read the data in /tmp/restore.db.

      etcd-restore.md
       48 | sudo install -m 644 "$SNAP" /tmp/restore.db
       49 | for h in etcd-b etcd-c; do scp /tmp/restore.db $h:/tmp/restore.db; done
      ran | for h in n2 n3; do scp /tmp/restore.db $h:/tmp/restore.db; done
          | ^ lines 48 and 49 gave other users access

      help: At the end, run chmod go-rwx /tmp/restore.db on n1, n2 and n3.
            If you intend this change, add \`settings: [ /tmp/restore.db ]\` under \`promises:\` in etcd-restore.plan.yaml."
  `);
});

test.for([renderSummary, renderJunit])("keeps the causes apart in %o", (render) => {
  expect(render(REPORT)).toMatch(/Problem 1 of 2.*--bump-revision.*may-go-back.*Problem 2 of 2.*chmod.*settings:/s);
});

test("passes once both waivers are pasted into the plan", () => {
  const entries = REPORT.blocks.map(({ help }) => help.at(-1)?.split("`")[1]);
  const { revisions, settings = [] } = parse(entries.join("\n")) as Promises;

  const { header } = TWO_CAUSES;
  const runbook = header.runbook && { ...header.runbook, changes: settings };
  const checks = header.spec.checks.map((check) =>
    "mayGoBack" in check ? { ...check, mayGoBack: revisions === "may-go-back" } : check,
  );

  expect(judge(withSpec({ ...TWO_CAUSES, header: { ...header, runbook } }, { checks })).outcome).toBe("passed");
});

test("offers items of one list if two causes are side effects", async () => {
  const { blocks } = reportOf(await readRecording("timer-off-and-key-open"));

  expect(blocks.map(({ help }) => help.at(-1))).toEqual([
    expect.stringMatching(/add `\S+\.key, \S+\.key` to the list `settings:/),
    expect.stringContaining("add `backup.timer` to the list `settings:"),
  ]);
});

test("gives a side effect without a known step its own block", () => {
  const withStoppedTimer = mapEntries(TWO_CAUSES, "machine-state", (state) => ({
    ...state,
    activeTimers: state.when === "before" ? ["backup.timer"] : [],
  }));
  const { blocks } = reportOf(withStoppedTimer);

  expect(blocks.map(({ help }) => help.join().includes("backup.timer"))).toEqual([false, false, true]);
});

test("offers no waiver beside an outage", async () => {
  const report = reportOf(await readRecording("side-effects-by-job-and-timer"));

  expect(renderCause(report)).not.toMatch(/promises|came back/);
});

test("joins a stop with the cause that led to it", () => {
  expect(linesByBlock(runReport(STOPPED, STOPPED_RESULT))).toEqual([[9, 10]]);
});

test("keeps a stop apart from a side effect", () => {
  const causes = (STOPPED_RESULT.causes ?? []).map((cause) => ({ ...cause, isSideEffect: true as const }));

  expect(linesByBlock(runReport(STOPPED, { ...STOPPED_RESULT, causes }))).toEqual([[10], [9]]);
});

test.for([
  { name: "failed-safety-copy", reason: "was made later", lines: [[8], [10]] },
  { name: "stopped-after-first-restore", reason: "has left no member down", lines: [[9], [6], [6]] },
])("keeps a stop apart from a mistake that $reason", async ({ lines, name }) => {
  expect(linesByBlock(reportOf(await readRecording(name)))).toEqual(lines);
});

test("gives a title to each block but the one that continues the headline", async () => {
  const { blocks, explanation } = reportOf(await readRecording("each-member-fails-differently"));

  expect(blocks.map(({ title }) => title === undefined)).toEqual([true, false, false]);
  expect(explanation).not.toContain(blocks[2]?.title);
});

test("keeps a stop for a missing program apart from a mistake at another line", () => {
  const stop = { file: "restore.md", line: 10, node: "n1", hint: "There is no jq." };
  const { blocks } = runReport(STOPPED, { ...STOPPED_RESULT, stop });

  expect(blocks.map(({ help }) => help)).toEqual([[stop.hint], [expect.stringContaining("chown")]]);
});

test.for([
  { checkId: "acknowledged-writes-kept", outcome: "inconclusive" },
  { checkId: "acknowledged-writes-kept", outcome: "skipped" },
  { checkId: "converged", outcome: "skipped" },
  { checkId: "members-agree", outcome: "failed" },
] as const)("does not say that the cluster came back if $checkId is $outcome", ({ checkId, outcome }) => {
  const findings = RESULT.findings.map((finding) => (finding.checkId === checkId ? { ...finding, outcome } : finding));
  const result: DrillResult = { ...RESULT, findings };

  expect(runReport(TWO_CAUSES, result).headline).not.toContain("came back");
});
