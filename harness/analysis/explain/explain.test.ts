import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { expect, test } from "vitest";
import { filtered } from "../../../fixtures/builders/ledgers/filtered.ts";
import { readRecording, recordingFile } from "../../../fixtures/suites/verdicts/recordings.ts";
import { judge } from "../judge/index.ts";
import { entriesOf, readLedger, type Ledger, type LedgerEntry } from "../../ledger/index.ts";
import { describeHowToRecover, proseOf, renderCause, renderVerdict, runReport } from "../report/index.ts";
import { MISTAKES, STATE_IDS } from "./index.ts";

function edited(ledger: Ledger, edit: (entry: LedgerEntry) => LedgerEntry | LedgerEntry[]): Ledger {
  return { ...ledger, entries: ledger.entries.flatMap(edit) };
}

/** The verdict, and each cause as a sentence with its location. */
function verdictOf(ledger: Ledger): string {
  const report = runReport(ledger, judge(ledger));
  return [renderVerdict(report, { color: false, reportFile: null }), ...proseOf(report).advice].join("\n");
}

const THREE_MISTAKES = await readRecording("each-member-fails-differently");
/** The runbook line that gives n3 a bad setting which no known mistake covers. */
const BAD_SETTING_LINE = 43;

test("lists each mistake under the name of its file, after those that it follows from", () => {
  const names = globSync(join(import.meta.dirname, "mistakes/*/*.ts")).map((file) => basename(file, ".ts"));

  for (const [index, { followsFrom = [], id }] of MISTAKES.entries()) {
    expect(names).toContain(id);
    expect(MISTAKES.slice(0, index), id).toEqual(expect.arrayContaining([...followsFrom]));
  }
});

test("quotes a member's error even if no known mistake matches it", () => {
  const failureState = judge(THREE_MISTAKES).troubles?.find(({ nodes }) => nodes.includes("n3"));

  expect(failureState?.quote).toContain('invalid duration "weekly"');
});

test.for(["no-chown.with-logs", "folder-removed", "locked-before-chown", "playbook.restore.shallow-chown"])(
  "blames the same lines in %s if --data hides etcd's log",
  async (name) => {
    const ledger = await readRecording(name);
    const places = judge(ledger).causes?.[0]?.places.map(({ line }) => ({ line }));

    expect(judge(filtered(ledger, { hidesData: true })).causes).toMatchObject([{ mistake: "wrong-owner", places }]);
  },
);

test("names no wrong owner if --data hides etcd's log, and no step has touched the data directory", async () => {
  const ledger = filtered(await readRecording("playbook.force.trailing-backslash"), { hidesData: true });

  expect(judge(ledger).causes?.map(({ mistake }) => mistake)).not.toContain("wrong-owner");
});

test("blames the copy beside old segments, and not the reconfiguration of its source", async () => {
  const { causes } = judge(await readRecording("microk8s-lost-quorum.old-files-stay.failed"));

  expect(causes).toMatchObject([{ mistake: "segments-mixed", places: [{ line: 45 }] }]);
});

test("blames a start for a removed member's data only if the removal came first", async () => {
  const removedFirst = await readRecording("markdown.replace.old-data-stays");
  const removedLater = edited(removedFirst, (entry) =>
    entry.kind === "cluster-change" ? { ...entry, fromMs: entry.untilMs } : entry,
  );

  expect(verdictOf(removedFirst)).toContain("belongs to a removed member");
  expect(verdictOf(removedLater)).not.toContain("belongs to a removed member");
});

const LEADERLESS = await readRecording("microk8s-api.stale-node.failed");

test("blames mixed segments if their node has led, and the running majority has no leader since", () => {
  expect(judge(LEADERLESS).causes).toMatchObject([{ mistake: "segments-mixed", places: [{ line: 82 }] }]);
});

test("does not blame mixed segments for a missing leader if their node has never led", () => {
  const runbookStartMs = entriesOf(LEADERLESS, "step")[0]?.startMs ?? 0;
  const neverLed = edited(LEADERLESS, (entry) => {
    if (entry.kind !== "cluster-probe" || entry.atMs < runbookStartMs) return entry;
    return { ...entry, statuses: entry.statuses.map((status) => ({ ...status, leaderId: null })) };
  });

  expect(judge(neverLed).causes ?? []).not.toContainEqual(expect.objectContaining({ mistake: "segments-mixed" }));
});

test("does not report an already expired certificate as a new, short-lived one", async () => {
  const ledger = await readRecording("renews-on-one-member");

  expect(verdictOf(ledger)).not.toContain("is valid for only 0 days");
});

test.for([
  { drill: "kubeadm-expired-certificates", fix: "bootstrap-kubelet.conf" },
  { drill: "kubeadm-new-address.moved", fix: "kubeadm init phase certs all" },
])("gives kubeadm's fix when $drill fails as expected", async ({ drill, fix }) => {
  const ledger = await readRecording(`${drill}.failed`);
  const { causes, expected } = judge(ledger);

  expect(causes?.[0]?.fix).toContain(fix);
  expect(expected?.asExpected).toBe(true);
});

test("blames a copied info.yaml only if it equals that of the id's owner", async () => {
  const copied = await readRecording("markdown.dqlite.identity-copied");
  const writtenAnew = edited(copied, (entry) => (entry.kind === "file-change" ? { ...entry, sameAs: [] } : entry));

  expect(verdictOf(copied)).toContain("copied the info.yaml");
  expect(verdictOf(writtenAnew)).not.toContain("copied the info.yaml");
});

test.for([
  { run: "microk8s-leave-and-join", mistake: "own-cluster-took-writes", line: "rejoin.sh:4" },
  { run: "microk8s-all-but-one-lost.archive-only", mistake: "identity-of-new-install", line: "runbook.md:78" },
])("names only $mistake for $run", async ({ line, mistake, run }) => {
  const ledger = await readRecording(`${run}.failed`);

  expect(judge(ledger).causes).toMatchObject([{ mistake }]);
  expect(verdictOf(ledger)).toContain(line);
});

test("gives a fix for a kubelet's setting, and for secrets on a worker", async () => {
  const { causes = [] } = judge(await readRecording("kubeadm-careless-renewal.failed"));
  const fixes = causes.map(({ fix }) => fix).join("\n");

  expect(fixes).toContain("keep rotateCertificates at true in /var/lib/kubelet/config.yaml");
  expect(fixes).toContain("/etc/kubernetes/pki/ca.key");
});

test("blames the join if the old member is still listed", async () => {
  const verdict = verdictOf(await readRecording("kubeadm-replace.join-only.failed"));

  expect(verdict).toContain("join-only.md:18 set up a control plane on master-0");
  expect(verdict).toContain("etcdctl member remove");
});

test("blames the copy for mixed segments if a later step removes only some old ones", async () => {
  const ledger = await readRecording("forum-example.same-leader.failed");

  expect(verdictOf(ledger)).toMatch(/runbook.md:82 wrote into .*, without removing the node's own log segments/);
});

test("names all steps that ran at the moment of a change", () => {
  const ledger = edited(THREE_MISTAKES, (entry) =>
    entry.kind === "step" && entry.line === BAD_SETTING_LINE ? [entry, { ...entry, line: 99 }] : entry,
  );

  expect(verdictOf(ledger)).toContain("restore.md:43 and restore.md:99 set auto-compaction-retention");
});

test("names the call of a helper that has several callers", () => {
  const ledger = edited(THREE_MISTAKES, (entry) =>
    entry.kind === "step" ? { ...entry, line: 2, callers: [entry.line] } : entry,
  );

  expect(verdictOf(ledger)).toContain("restore.md:2 (called at line 43) set auto-compaction-retention");
});

test("blames no line if the change log has a gap", () => {
  const ledger = edited(THREE_MISTAKES, (entry) => {
    if (entry.kind !== "change-log" || entry.event !== "ended") return entry;

    const { atMs } = entry;
    return [{ kind: "change-gap", atMs, sinceMs: atMs, node: "n1", reason: "overflow", detail: "" }, entry];
  });

  expect(judge(ledger).causes?.map(({ places }) => places)).toEqual([[], [], []]);
});

test("blames the only line that has changed a member which now exits, whatever its error", async () => {
  const file = recordingFile("script.force.flag-and-variable");
  // What is left is a change that every forced cluster needs.
  const ledger = edited(await readLedger(file), (entry) => {
    if (entry.kind !== "member-state") return entry;

    const { name: _name, ...settings } = entry.settings;
    const settingFiles = entry.settingFiles.map(({ names, path }) => ({
      path,
      names: names.filter((name) => name in settings),
    }));
    return { ...entry, settings, settingFiles };
  });

  expect(judge(ledger).causes).toMatchObject([
    { places: [{ line: 11 }], action: expect.stringContaining("force-new-cluster") },
  ]);
});

test("blames the restore of an old backup if the backup files are unreadable", async () => {
  const ledger = edited(await readRecording("stale-backup"), (entry) => {
    if (entry.kind !== "backups") return entry;
    return { ...entry, files: [], isComplete: false };
  });

  expect(judge(ledger).causes).toMatchObject([{ mistake: "restore-loses-writes", places: [{ line: 15 }] }]);
});

test("reports no cause if the only evidence is that the runbook stopped at a step", async () => {
  expect(judge(await readRecording("failed-gate")).causes).toBeUndefined();
});

test("shows how to recover while the drill is paused, but not in the final verdict", () => {
  const report = runReport(THREE_MISTAKES, judge(THREE_MISTAKES));

  expect(renderCause(report)).toMatch(/help: [^]*To recover from this state/);
  expect(verdictOf(THREE_MISTAKES)).not.toContain("To recover");
});

test("links each state but the catch-all to a section of the docs", () => {
  const page = readFileSync(join(import.meta.dirname, "../../../docs/how-to/bring-a-cluster-back.md"), "utf8");
  const anchors = page.match(/(?<=^## ).*/gm)?.map((heading) => heading.toLowerCase().replaceAll(" ", "-"));
  const result = judge(THREE_MISTAKES);

  for (const state of STATE_IDS) {
    const failureStates = [{ state, nodes: [], summary: "Sick.", quote: null }];
    const [link] = describeHowToRecover({ ...result, troubles: failureStates });

    const isLinked = anchors?.includes(link?.split("#")[1] ?? "");

    expect(isLinked, state).toBe(state !== "no-writes");
  }
});

test("suggests no daemon-reload unless the ledger shows that it was missing", async () => {
  const ledger = edited(await readRecording("drop-in-not-loaded"), (entry) =>
    entry.kind === "units-loaded" ? [] : entry,
  );

  expect(judge(ledger).causes).toMatchObject([{ places: [{ line: 10 }], fix: null }]);
});

test("rejects the default peer URL if the cluster had several members", async () => {
  const ledger = edited(await readRecording("default-peer-url-alone"), (entry) =>
    entry.kind === "node" ? [entry, { ...entry, node: "n2", peerUrl: "https://n2:2380" }] : entry,
  );
  const membership = judge(ledger).findings.find(({ checkId }) => checkId === "membership-as-promised");

  expect(membership?.summary).toContain("no node has that peer address");
});

test("tells the errors apart if a restore fails differently on two machines", async () => {
  const ledger = edited(await readRecording("old-folder-in-place"), (entry) =>
    entry.kind === "step" && entry.exitCode === 1
      ? [{ ...entry, node: "n1", outputTail: "Error: no file" }, entry]
      : entry,
  );

  expect(verdictOf(ledger)).toMatch(/restore on n2 refuses[^]*On n1, it failed for another reason/);
});

test("blames the restore, and not a step that moves its data and starts the member", async () => {
  const original = await readRecording("markdown.restore.no-bump");
  const ledger = edited(original, (entry) => {
    if (entry.kind !== "file-change" || entry.change !== "created" || entry.after?.type !== "data") return entry;

    const { after, node } = entry;
    const start = entriesOf(original, "member-state").find(
      (state) => state.node === node && state.startedAtMs > entry.atMs,
    );
    const atMs = start?.startedAtMs ?? NaN;
    const path = "/tmp/staged/member";
    return [
      { ...entry, path },
      { kind: "file-change", atMs, node, path, change: "removed", before: after },
      { ...entry, atMs },
    ];
  });

  expect(judge(ledger).causes).toEqual(judge(original).causes);
});

test("reports a lower bound for the loss if one member cannot be read", async () => {
  const ledger = edited(await readRecording("no-restore"), (entry) =>
    entry.kind === "read-back-end" && entry.node === "n3" ? [] : entry,
  );

  expect(verdictOf(ledger)).toMatch(/Data loss +at least \d+ of \d+ writes/);
});

test.for([
  { user: "etcd", fix: "at the end, run chmod go-rwx /var/lib/etcd on n1." },
  { user: "root", fix: "at the end, run chown -R root /var/lib/etcd; chmod go-rwx /var/lib/etcd on n1." },
])("closes a data directory of the user etcd for a member that runs as $user", async ({ fix, user }) => {
  const ledger = edited(await readRecording("safeguards-left-off"), (entry) =>
    entry.kind === "member-state" ? { ...entry, user } : entry,
  );

  expect(judge(ledger).causes).toContainEqual(expect.objectContaining({ mistake: "open-to-others", fix }));
});

test("does not report a missing revision bump if the bump was only too small", async () => {
  const original = await readRecording("markdown.restore.no-bump");
  const backupRevision = "387";
  const ledger = edited(original, (entry) =>
    entry.kind === "member-state" && entry.data?.revision === backupRevision
      ? { ...entry, data: { ...entry.data, revision: "397" } }
      : entry,
  );

  expect(verdictOf(original)).toContain("restored without a revision bump.");
  expect(verdictOf(ledger)).toContain("restored without a large enough revision bump.");
});

test("blames the step on the changed machine, and not one that ran elsewhere at the same time", () => {
  const entries = THREE_MISTAKES.entries.flatMap((entry) =>
    entry.kind === "step" && entry.line === 43 ? [entry, { ...entry, line: 3, node: "n1" }] : [entry],
  );

  const cause = judge({ ...THREE_MISTAKES, entries }).causes?.find(({ mistake }) => mistake === null);

  expect(cause?.places).toEqual([{ file: "restore.md", line: 43 }]);
});

test("quotes a long fatal error in full", async () => {
  const error = `${"a long reason ".repeat(40)}and its end`;
  const ledger = edited(await readRecording("no-chown"), (entry) =>
    entry.kind === "trouble" && entry.level === "fatal" ? { ...entry, message: "failed to start", error } : entry,
  );

  expect(verdictOf(ledger)).toContain(`etcd logged: "failed to start: ${error}"`);
});

test("does not mention the flags of the simulated k8s-dqlite", async () => {
  const result = judge(await readRecording("microk8s-all-but-one-lost.archive-only.failed"));

  expect(JSON.stringify(result)).not.toMatch(/set db to|db was|"name":"db"/);
});

test("reports restarts as unconfirmed if the run was interrupted during them", async () => {
  const ledger = await readRecording("undo-deletion");
  const entries = ledger.entries.filter((entry) => entry.kind !== "restart" || entry.event !== "steady-again");

  const finding = judge({ ...ledger, entries }).findings.find(({ checkId }) => checkId === "configuration-kept");

  expect(finding?.summary).toContain("could not confirm a restart");
});

test("suggests no etcdctl command on dqlite", async () => {
  const ledger = await readRecording("removes-healthy-member");
  const { causes } = judge({ ...ledger, header: { ...ledger.header, storeProgram: "libdqlite0" } });

  expect(causes).toContainEqual(expect.objectContaining({ mistake: "wrong-member-removed", fix: null }));
});

test("blames no step for a start that systemd made", async () => {
  const ledger = edited(await readRecording("markdown.replace.old-data-stays"), (entry) =>
    entry.kind === "process" && entry.event === "started" ? { ...entry, actor: null } : entry,
  );

  expect(judge(ledger).causes).toMatchObject([{ places: [], action: expect.stringContaining("let systemd restart") }]);
});

test("advises a reload if systemd has retried the step's start", async () => {
  const original = await readRecording("no-reload-in-crash-loop");
  const lastState = entriesOf(original, "member-state").at(-1);
  const lastStart = entriesOf(original, "process").findLast(({ event }) => event === "started");
  const startedAtMs = (lastStart?.atMs ?? NaN) + 5000;

  const ledger = edited(original, (entry) => {
    if (entry === lastState) return [entry, { ...entry, startedAtMs }];
    return entry === lastStart ? [entry, { ...entry, actor: null, startedAtMs }] : entry;
  });

  expect(judge(ledger).causes).toMatchObject([{ mistake: "not-reloaded", places: [{ line: 15 }] }]);
});

test("names every member whose service is disabled, although the reboots end at the first", async () => {
  const disabledOnN1 = await readRecording("left-disabled");
  const alsoOnN3 = edited(disabledOnN1, (entry) =>
    entry.kind === "machine-state" ? [entry, { ...entry, node: "n3" }] : entry,
  );

  expect(verdictOf(disabledOnN1)).toContain("systemctl enable etcd on n1.");
  expect(verdictOf(alsoOnN3)).toContain("systemctl enable etcd on n1 and n3.");
});
