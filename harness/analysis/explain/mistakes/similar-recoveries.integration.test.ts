/**
 * Many situations look like a known mistake, but need other advice. Each row edits the recording of a mistake into such
 * a situation. The rule must then stay silent, give no fix, or give one that holds there.
 */
import { expect, test } from "vitest";
import { mapEntries, patchEntries, patchStatuses, withEntries } from "../../../../fixtures/builders/ledgers/edit.ts";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import {
  entriesOf,
  type EntryOf,
  type Ledger,
  type ListedMember,
  type MemberStatus,
  type StepEntry,
} from "../../../ledger/index.ts";
import { judge, type Cause } from "../../judge/index.ts";

type Edit = (ledger: Ledger) => Ledger;
type MemberState = EntryOf<"member-state">;

interface Situation {
  readonly mistake: string;
  readonly when: string;
  readonly recording: string;
  /** Omitted if the recording itself shows the situation. */
  readonly edit?: Edit;
}

interface AdvisedSituation extends Situation {
  readonly fix: string;
}

function runbookStartOf(ledger: Ledger): number {
  return entriesOf(ledger, "step").find(({ part }) => part === "recovery")?.startMs ?? NaN;
}

/** The runbook stops before its last step, which might have done what is missing. */
function withUnreachedStep(ledger: Ledger): Ledger {
  const index = ledger.entries.findLastIndex(({ kind }) => kind === "step");
  const unreached = {
    ...(ledger.entries[index] as StepEntry),
    status: "skipped",
    startMs: null,
    outputTail: "",
  } as const;

  return { ...ledger, entries: ledger.entries.toSpliced(index + 1, 0, unreached) };
}

function withoutServingMember(ledger: Ledger): Ledger {
  return mapEntries(ledger, "service-probe", (probe) =>
    probe.atMs < runbookStartOf(ledger) ? probe : { ...probe, ok: false, reason: "deadline" },
  );
}

function changeStatuses(change: (status: MemberStatus) => MemberStatus): Edit {
  return (ledger) => patchStatuses(ledger, change, runbookStartOf(ledger));
}

function changeMemberList(change: (members: readonly ListedMember[]) => ListedMember[]): Edit {
  return changeStatuses((status) => ({ ...status, members: status.members && change(status.members) }));
}

function changeStates(when: MemberState["when"], change: (state: MemberState) => MemberState): Edit {
  return (ledger) => mapEntries(ledger, "member-state", (state) => (state.when === when ? change(state) : state));
}

function changeSettings(when: MemberState["when"], settingsOf: (node: string) => Record<string, string>): Edit {
  return changeStates(when, (state) => ({ ...state, settings: { ...state.settings, ...settingsOf(state.node) } }));
}

function changeData(when: MemberState["when"], fields: Partial<NonNullable<MemberState["data"]>>): Edit {
  return changeStates(when, (state) => ({ ...state, data: state.data && { ...state.data, ...fields } }));
}

const withoutUnstartedMembers = changeMemberList((members) => members.filter(({ name }) => name !== ""));

/** The runbook changes files only on the machine whose member it starts. */
function withOneRestore(ledger: Ledger): Ledger {
  const node = entriesOf(ledger, "member-state").at(-1)?.node;
  const entries = ledger.entries.filter((entry) => entry.kind !== "file-change" || entry.node === node);
  return { ...ledger, entries };
}

const SILENT: readonly Situation[] = [
  {
    mistake: "old-member-listed",
    when: "a step copies an old manifest instead of joining",
    recording: "kubeadm-replace.join-only.failed",
    edit: (ledger) =>
      patchEntries(
        ledger,
        "file-change",
        { path: "/etc/kubernetes/manifests/kube-apiserver.yaml" },
        { sameAs: [{ node: "master-1", path: "/root/kube-apiserver.yaml" }] },
      ),
  },
  {
    mistake: "old-member-listed",
    when: "no member serves",
    recording: "kubeadm-replace.join-only.failed",
    edit: withoutServingMember,
  },
  {
    mistake: "wrong-peer-url",
    when: "the added URL is that of another machine",
    recording: "playbook.force.all-peers-listed",
    edit: changeMemberList((members) =>
      members.map((member) => (member.name === "" ? { ...member, peerUrls: ["https://10.0.1.13:2380"] } : member)),
    ),
  },
  { mistake: "joins-as-new", when: "all members start a new cluster", recording: "no-restore" },
  {
    mistake: "joins-as-new",
    when: "the member joins with the wrong list of peers",
    recording: "playbook.force.all-peers-listed",
  },
  {
    mistake: "wrong-initial-cluster",
    when: "the member was never added",
    recording: "playbook.force.all-peers-listed",
    edit: withoutUnstartedMembers,
  },
  { mistake: "learner-left", when: "the learner has never started", recording: "script.replace.client-port" },
  {
    mistake: "waits-for-quorum",
    when: "the start fails while the others serve",
    recording: "markdown.replace.old-data-stays",
  },
  {
    mistake: "member-not-removed",
    when: "the runbook stops early",
    recording: "adds-beside-lost-member",
    edit: withUnreachedStep,
  },
  { mistake: "left-stopped", when: "the runbook restarts all that it stops", recording: "markdown.kubeadm.no-bump" },
  {
    mistake: "quota-lowered",
    when: "the database would have filled the old quota too",
    recording: "quota-lowered",
    edit: changeSettings("before", () => ({ "quota-backend-bytes": "100000000" })),
  },
  { mistake: "alarm-left", when: "a step has lowered the quota", recording: "quota-lowered" },
  {
    mistake: "keys-deleted",
    when: "the keys went with the data directory",
    recording: "script.quota.database-deleted",
  },
  {
    mistake: "no-revision-bump",
    when: "the snapshot is a stale copy of a member",
    recording: "copy-of-frozen-follower",
  },
  {
    mistake: "revision-reset",
    when: "the data is not back",
    recording: "microk8s-all-but-one-lost.archive-only.failed",
  },
  {
    mistake: "old-cluster-token",
    when: "the members start from a restore",
    recording: "etcd-patroni.old-token.failed",
    edit: changeData("start", { found: "data" }),
  },
  {
    mistake: "old-cluster-token",
    when: "the new cluster has another ID",
    recording: "etcd-patroni.old-token.failed",
    edit: changeData("before", { clusterId: "1" }),
  },
  { mistake: "data-in-tmp", when: "the runbook stops early", recording: "data-in-tmp", edit: withUnreachedStep },
  {
    mistake: "data-in-tmp",
    when: "the data was there before the fault",
    recording: "data-in-tmp",
    edit: changeData("before", { path: "/tmp/etcd" }),
  },
  {
    mistake: "auth-left-off",
    when: "the runbook stops early",
    recording: "function.quota.auth-stays-off",
    edit: withUnreachedStep,
  },
  {
    mistake: "component-changed",
    when: "the runbook stops early",
    recording: "kubeadm-careless-renewal.failed",
    edit: withUnreachedStep,
  },
  {
    mistake: "job-stopped",
    when: "the runbook stops early",
    recording: "safeguards-left-off",
    edit: withUnreachedStep,
  },
  {
    mistake: "secret-on-worker",
    when: "the runbook stops early",
    recording: "kubeadm-careless-renewal.failed",
    edit: withUnreachedStep,
  },
  { mistake: "address-lost", when: "the certificate lacks the address", recording: "side-effects-on-the-machine" },
];

const WITHOUT_FIX: readonly Situation[] = [
  {
    mistake: "old-data-kept",
    when: "the member was not added again",
    recording: "markdown.replace.old-data-stays",
    edit: withoutUnstartedMembers,
  },
  {
    mistake: "member-not-added",
    when: "no member serves",
    recording: "function.replace.only-wiped",
    edit: withoutServingMember,
  },
  {
    mistake: "peer-url-not-updated",
    when: "no member serves",
    recording: "new-address-in-settings-only",
    edit: withoutServingMember,
  },
  {
    mistake: "member-not-started",
    when: "a step has removed the member's data",
    recording: "never-started",
    edit: (ledger) =>
      mapEntries(ledger, "file-change", (change) => {
        const { after, atMs, kind, node, path } = change;
        const isLastChangeOfData = node === "n3" && change.change === "access" && after?.type === "data";
        return isLastChangeOfData ? { kind, atMs, node, path, change: "removed", before: after } : change;
      }),
  },
  {
    mistake: "alarm-left",
    when: "the database stays full after a compaction and a defragmentation",
    recording: "markdown.quota.alarm-stays",
    edit: changeStatuses((status) => ({ ...status, dataBytes: 12_582_912 })),
  },
  {
    mistake: "no-revision-bump",
    when: "an earlier bump has raised the revisions further than this one would",
    recording: "no-bump",
    edit: (ledger) =>
      mapEntries(ledger, "operation", (operation) =>
        operation.revision && operation.atMs < runbookStartOf(ledger)
          ? { ...operation, revision: String(Number(operation.revision) + 2e9) }
          : operation,
      ),
  },
  {
    mistake: "open-to-others",
    when: "another service needs the key",
    recording: "playbook.replace.key-readable",
    edit: (ledger) =>
      patchEntries(
        ledger,
        "machine-state",
        { when: "before" },
        {
          readableSecrets: [
            { holds: "key", isPublic: false, path: "/etc/etcd/pki/member.key", users: ["etcd", "calico"] },
          ],
        },
      ),
  },
];

const WITH_OTHER_FIX: readonly AdvisedSituation[] = [
  {
    mistake: "waits-for-quorum",
    when: "the other members were never restored",
    recording: "starts-one-at-a-time",
    edit: withOneRestore,
    fix: "too, and only then start the members",
  },
  {
    mistake: "force-new-cluster-kept",
    when: "the flag is in the unit",
    recording: "markdown.force.flag-stays",
    edit: changeStates("start", (state) => ({
      ...state,
      settingFiles: [{ path: "/etc/systemd/system/etcd.service", names: Object.keys(state.settings) }],
    })),
    fix: "and run systemctl daemon-reload",
  },
  {
    mistake: "left-disabled",
    when: "the unit is masked",
    recording: "left-disabled",
    edit(ledger) {
      const removal = entriesOf(ledger, "file-change").findLast(({ path }) => path.endsWith(".wants/etcd.service"));
      const after = { type: "link", owner: "root", group: "root", mode: 0o777, target: "/dev/null" } as const;
      const path = "/etc/systemd/system/etcd.service";

      return withEntries(ledger, [
        { kind: "file-change", atMs: removal?.atMs ?? NaN, node: "n1", path, change: "created", after },
      ]);
    },
    fix: "run systemctl unmask etcd; systemctl enable etcd on n1.",
  },
  {
    mistake: "job-stopped",
    when: "the unit is masked",
    recording: "masked-units",
    fix: "systemctl unmask agent.service; systemctl start agent.service",
  },
  {
    mistake: "job-stopped",
    when: "the unit was enabled, but did not run",
    recording: "timer-off-and-key-open",
    fix: "run systemctl enable backup.timer on n1.",
  },
  {
    mistake: "alarm-left",
    when: "the steps raise the quota on one member",
    recording: "quota-lowered",
    edit(ledger) {
      const withSmallQuota = changeSettings("before", () => ({ "quota-backend-bytes": "67108864" }));
      const withRaisedQuota = changeSettings("start", () => ({ "quota-backend-bytes": "268435456" }));
      const reportingThem = changeStatuses((status) => ({ ...status, quotaBytes: null }));

      return reportingThem(withRaisedQuota(withSmallQuota(ledger)));
    },
    fix: "raise it on every member",
  },
  {
    mistake: "setting-changed",
    when: "the setting was not set before the fault",
    recording: "unsafe-but-healthy",
    fix: "remove unsafe-no-fsync",
  },
];

async function causeIn({ edit, mistake, recording }: Omit<Situation, "when">): Promise<Cause | undefined> {
  const ledger = await readRecording(recording);
  const { causes, outcome } = judge(edit === undefined ? ledger : edit(ledger));

  expect(outcome).toBe("failed");
  return causes?.find((cause) => cause.mistake === mistake);
}

test.for(SILENT)("does not name $mistake if $when", async (situation) => {
  expect(await causeIn(situation)).toBeUndefined();
});

test.for(WITHOUT_FIX)("names $mistake without a fix if $when", async (situation) => {
  expect(await causeIn(situation)).toMatchObject({ fix: null });
});

test.for(WITH_OTHER_FIX)("adapts the fix of $mistake if $when", async (situation) => {
  const cause = await causeIn(situation);

  expect(cause?.fix).toContain(situation.fix);
});

test("does not say that space was freed on members that always had enough", async () => {
  const withSmallQuota = changeSettings("before", (node) => ({
    "quota-backend-bytes": node === "n1" ? "67108864" : "268435456",
  }));
  const cause = await causeIn({ mistake: "alarm-left", recording: "quota-lowered", edit: withSmallQuota });

  expect(cause?.action).toBe("ended while the database still fills its quota on n1.");
});
