/** Tests the mistakes about backups, starts and restores in situations that only look like them. */
import { expect, test } from "vitest";
import { mapEntries, patchEntries } from "../../../../fixtures/builders/ledgers/edit.ts";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import { entriesOf, type Ledger, type TlsFile } from "../../../ledger/index.ts";
import { judge, type Cause } from "../../judge/index.ts";

interface Situation {
  readonly mistake: string;
  readonly when: string;
  readonly recording: string;
  readonly edit?: (ledger: Ledger) => Ledger;
}

async function causeIn({ edit, mistake, recording }: Situation): Promise<Cause | undefined> {
  const original = await readRecording(recording);
  const { causes = [], outcome } = judge(edit?.(original) ?? original);

  // A run that passes has no causes, whatever the rule does.
  expect(outcome).toBe("failed");
  return causes.find((cause) => cause.mistake === mistake);
}

function withServing(ledger: Ledger, node: string): Ledger {
  return patchEntries(ledger, "service-probe", { node }, { ok: true });
}

/** As if the runbook had left this member alone, and it served throughout. */
function withUntouched(node: string): (ledger: Ledger) => Ledger {
  return (ledger) => {
    const entries = ledger.entries.filter((entry) => {
      const isChange = entry.kind === "file-change" || entry.kind === "process";
      const isStart = entry.kind === "member-state" && entry.when === "start";
      return !((isChange || isStart) && entry.node === node);
    });
    return withServing({ ...ledger, entries }, node);
  };
}

function withFaultOnAll(ledger: Ledger): Ledger {
  const targets = entriesOf(ledger, "node").map(({ node }) => node);
  return patchEntries(ledger, "fault", {}, { targets });
}

function withServingTarget(ledger: Ledger): Ledger {
  const [target = ""] = entriesOf(ledger, "fault").at(-1)?.targets ?? [];
  return withServing(ledger, target);
}

function withSecondAuthority(ledger: Ledger): Ledger {
  const distrust = (file: TlsFile): TlsFile => ({
    ...file,
    certificate: file.certificate && { ...file.certificate, isTrusted: false },
  });
  return mapEntries(ledger, "member-state", (state) => ({ ...state, tlsFiles: state.tlsFiles.map(distrust) }));
}

function withoutWalDir(ledger: Ledger): Ledger {
  return mapEntries(ledger, "member-state", (state) => ({ ...state, settings: { ...state.settings, "wal-dir": "" } }));
}

function withBothSpellings(ledger: Ledger): Ledger {
  return mapEntries(ledger, "member-state", (state) => {
    if (state.when === "before") return state;
    return { ...state, settings: { ...state.settings, "force-new-cluster": "true" } };
  });
}

function withStepsInBackup(ledger: Ledger): Ledger {
  return patchEntries(ledger, "step", { part: "recovery" }, { part: "preparation" });
}

function withoutFileChanges(node: string): (ledger: Ledger) => Ledger {
  return (ledger) => ({
    ...ledger,
    entries: ledger.entries.filter((entry) => entry.kind !== "file-change" || entry.node !== node),
  });
}

function withOldMemberRemoved(ledger: Ledger): Ledger {
  const runbookStartMs = entriesOf(ledger, "step")[0]?.atMs ?? 0;

  return mapEntries(ledger, "cluster-probe", (probe) => {
    if (probe.atMs < runbookStartMs) return probe;

    const statuses = probe.statuses.map((status) => ({ ...status, members: status.members?.slice(0, 2) ?? null }));
    return { ...probe, statuses };
  });
}

const SILENT: readonly Situation[] = [
  { mistake: "no-usable-backup", when: "only a copy is damaged", recording: "function.restore.damaged-copy" },
  { mistake: "backup-on-lost-disk", when: "the backup was never usable", recording: "backup-truncated" },
  { mistake: "not-a-snapshot", when: "the backup itself is damaged", recording: "backup-truncated" },
  { mistake: "stale-copy", when: "the newest backup is complete", recording: "stale-backup" },
  { mistake: "older-backup", when: "only one member gets the older backup", recording: "two-snapshots" },
  { mistake: "pki-lost", when: "the certificates have expired", recording: "kubeadm-expired-certificates.failed" },
  {
    mistake: "wrong-member-removed",
    when: "the failed member has recovered",
    recording: "removes-healthy-member",
    edit: withServingTarget,
  },
  { mistake: "not-reloaded", when: "systemd has read a faulty drop-in", recording: "drop-in-typo" },
  {
    mistake: "setting-ignored",
    when: "the right spelling is there too",
    recording: "markdown.force.flag-misspelled",
    edit: withBothSpellings,
  },
  {
    mistake: "restore-into-live-folder",
    when: "the backup steps were refused",
    recording: "old-folder-in-place",
    edit: withStepsInBackup,
  },
  {
    mistake: "restore-not-used",
    when: "the backup steps made the restore",
    recording: "wrong-folder",
    edit: withStepsInBackup,
  },
  { mistake: "started-empty", when: "an empty member fails to join", recording: "function.replace.only-wiped" },
  { mistake: "wrong-owner", when: "only the key is unreadable", recording: "playbook.replace.folder-closed" },
  { mistake: "unreadable-key", when: "only the data is unreadable", recording: "no-chown" },
  { mistake: "old-address-kept", when: "the settings are new", recording: "new-address-in-settings-only" },
  { mistake: "certificate-for-old-address", when: "the settings are old", recording: "etcd-old-address-kept.failed" },
  { mistake: "wrong-certificate", when: "it always had another CA", recording: "no-chown", edit: withSecondAuthority },
  { mistake: "certificate-not-renewed", when: "the CA has changed", recording: "ca-put-back-without-restart" },
  {
    mistake: "restored-into-live-cluster",
    when: "the others are down",
    recording: "kubeadm-restore.one-of-three.failed",
  },
  {
    mistake: "restored-into-live-cluster",
    when: "the fault hit the serving members too",
    recording: "one-into-live",
    edit: withFaultOnAll,
  },
  { mistake: "no-member-flags", when: "the others still serve", recording: "one-into-live.no-flags" },
  { mistake: "wrong-member-flags", when: "only the tokens differ", recording: "script.restore.token-per-member" },
  { mistake: "different-tokens", when: "only the snapshots differ", recording: "two-snapshots" },
  { mistake: "different-snapshots", when: "the member lists differ", recording: "each-restored-alone" },
  { mistake: "one-member-restored", when: "the runbook stopped halfway", recording: "stopped-after-first-restore" },
  { mistake: "restore-loses-writes", when: "a step wipes the data", recording: "wiped-twice" },
  { mistake: "identity-copied", when: "only the log is copied", recording: "function.dqlite.segments-stay" },
  { mistake: "identity-of-new-install", when: "the node tries to join", recording: "dqlite-list-edited" },
  {
    mistake: "old-node-listed",
    when: "the old member was removed",
    recording: "dqlite-list-edited",
    edit: withOldMemberRemoved,
  },
  {
    mistake: "old-node-listed",
    when: "the new install never tries to join",
    recording: "microk8s-all-but-one-lost.archive-only.failed",
  },
  { mistake: "own-cluster-took-writes", when: "all nodes are new", recording: "microk8s-reinstall-dbctl.failed" },
  {
    mistake: "stale-source",
    when: "a node keeps the longest log",
    recording: "script.dqlite.stale-source",
    edit: withoutFileChanges("n1"),
  },
  { mistake: "segments-mixed", when: "a segment is only deleted", recording: "segment-deleted" },
  { mistake: "forced-wrong-member", when: "the right member is forced", recording: "markdown.force.added-not-started" },
  { mistake: "changed-too-soon", when: "a member is down", recording: "add-before-remove" },
  {
    mistake: "changed-too-soon",
    when: "the members had served for long",
    recording: "adds-too-soon",
    edit: (ledger) => withServing(ledger, "db1"),
  },
  {
    mistake: "changed-without-quorum",
    when: "the step failed at once",
    recording: "removes-without-quorum",
    edit: (ledger) => mapEntries(ledger, "step", (step) => ({ ...step, startMs: step.endMs })),
  },
  {
    mistake: "changed-without-quorum",
    when: "a machine that is down may still have its log",
    recording: "removes-without-quorum",
    edit: withoutFileChanges("n1"),
  },
  {
    mistake: "restore-loses-writes",
    when: "the snapshot has the lost writes",
    recording: "restored-onto-old-log",
    edit: withoutWalDir,
  },
];

test.for(SILENT)("does not name $mistake if $when", async (situation) => {
  expect(await causeIn(situation)).toBeUndefined();
});

test.for([
  { mistake: "restore-into-live-folder", recording: "old-folder-in-place" },
  { mistake: "restore-not-used", recording: "wrong-folder" },
  { mistake: "no-member-flags", recording: "default-peer-url" },
  { mistake: "wrong-member-flags", recording: "same-name-everywhere" },
])("gives no fix for $mistake while another member still serves", async (row) => {
  const edit = (ledger: Ledger): Ledger => withUntouched("n3")(withFaultOnAll(ledger));

  expect(await causeIn({ ...row, when: "n3 serves", edit })).toMatchObject({ fix: null });
});

test.for(["one-into-live", "one-into-live.no-flags"])("only advises replacing the member in %s", async (name) => {
  const { causes = [] } = judge(await readRecording(name));

  expect(causes.map(({ fix }) => fix)).toEqual([expect.stringMatching(/member remove, and add it again/)]);
});

test("suggests deleting mixed segments only on the node that got the copy", async () => {
  const { causes } = judge(await readRecording("function.dqlite.segments-stay"));

  expect(causes?.[0]?.fix).toMatch(/only on n3\.$/);
});
