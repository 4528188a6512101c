/** Tests the checks of the state that the runbook leaves behind. */
import { describe, expect, test } from "vitest";
import {
  AT,
  mapEntries,
  cutAt,
  healthyLedger,
  NODES,
  RUNBOOK_RECORD,
  without,
  withEntries,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { clientUrl, peerUrl } from "../../../../fixtures/builders/ledgers/header.ts";
import {
  findingOf,
  findingText,
  registerPlantedBugTests,
  type ExpectedText,
  type PlantedBugCase,
} from "../../../../fixtures/builders/ledgers/planted.ts";
import type { CheckId, EntryOf, Ledger, MemberStatus, ProcessEntry, RestartEntry } from "../../../ledger/index.ts";
import { etcdConfiguration } from "../../../platforms/etcd/layout.ts";
import { judge, type Finding } from "../index.ts";

const healthy = healthyLedger();

/** Changes the statuses in the cluster probes sent within [fromMs, untilMs). */
const withStatuses = (
  fromMs: number,
  untilMs: number,
  change: (status: MemberStatus) => MemberStatus,
  ledger = healthy,
): Ledger =>
  mapEntries(ledger, "cluster-probe", (probe) =>
    probe.sentAtMs >= fromMs && probe.sentAtMs < untilMs
      ? { ...probe, statuses: probe.statuses.map((status) => change(status)) }
      : probe,
  );
const n2 =
  (change: Partial<MemberStatus>) =>
  (status: MemberStatus): MemberStatus =>
    status.node === "n2" ? { ...status, ...change } : status;
const withLearner = (status: MemberStatus): MemberStatus => ({
  ...status,
  members: status.members?.map((member, index) => ({ ...member, isLearner: index === 2 })) ?? null,
});

const unanswered = (node: string, fromMs: number, untilMs: number, ledger = healthy): Ledger =>
  mapEntries(ledger, "service-probe", (probe) =>
    probe.node === node && probe.sentAtMs >= fromMs && probe.sentAtMs < untilMs
      ? { ...probe, ok: false, reason: "deadline" }
      : probe,
  );

const withStalledProbes = (fromMs: number, untilMs: number, ledger = healthy): Ledger =>
  mapEntries(ledger, "service-probe", (probe) =>
    probe.sentAtMs >= fromMs && probe.sentAtMs < untilMs
      ? { ...probe, ok: null, reason: "harness-stood-still" }
      : probe,
  );

const withExitAt = (atMs: number): Ledger =>
  withEntries(healthy, [
    {
      kind: "process",
      atMs,
      event: "exited",
      node: "n3",
      process: "etcd",
      pid: 103,
      actor: null,
      command: null,
      variables: null,
      exitCode: 2,
      signal: null,
    },
  ]);

const mapStarts = (change: (start: ProcessEntry) => ProcessEntry, ledger = healthy): Ledger =>
  mapEntries(ledger, "process", (entry) => (entry.event === "started" ? change(entry) : entry));
const addFlags =
  (node: string, fromMs: number, untilMs: number, ...flags: readonly string[]) =>
  (start: ProcessEntry): ProcessEntry =>
    start.node === node && start.atMs >= fromMs && start.atMs < untilMs
      ? { ...start, command: [...(start.command ?? []), ...flags] }
      : start;

const startedAs = (...command: readonly string[]): Ledger =>
  mapStarts((start) => (start.node === "n1" && start.atMs >= 15_000 ? { ...start, command } : start));

/** Records a further program in the header, such as another version of etcd. */
const withServerAtHand = (ledger: Ledger, name: string, version: string): Ledger => {
  const { header } = ledger;
  const programs = [...header.environment.programs, { name, version, source: "go", sha256: "04".repeat(32) }];
  return { ...ledger, header: { ...header, environment: { ...header.environment, programs } } };
};

/** Starts all members from configuration files, and changes n1's during the runbook. Null makes it unreadable. */
const configured = (change: (text: string) => string | null): Ledger => {
  const members = NODES.map((name) => ({ name, clientUrl: clientUrl(name), peerUrl: peerUrl(name) }));
  return mapStarts((start) => {
    const member = members.find(({ name }) => name === start.node);
    if (member === undefined) return start;
    const text = `${etcdConfiguration({ member, initialCluster: members, token: "run-1" })}quota-backend-bytes: 20000000\n`;
    const configuration = start.node === "n1" && start.atMs >= 15_000 ? change(text) : text;
    const command = ["/usr/local/bin/etcd", "--config-file=/etc/etcd/etcd.conf.yml"];
    return { ...start, command, ...(configuration === null ? {} : { configuration }) };
  });
};

const KEPT = /^Every member has the settings from before the fault\.$/;

/** Makes n3 a new node. The other members have flags with their own names and addresses. */
const onNewNode = (isAlike: boolean): Ledger =>
  without(
    mapStarts((start) => {
      const address = `127.0.50.${start.node.slice(1)}`;
      const own = [
        `--cert-file=/${start.node}/${address.replaceAll(".", "-")}.pem`,
        `--listen-client-urls=https://${address}:2379`,
      ];
      return { ...start, command: ["etcd", `--name=${start.node}`, ...(isAlike || start.node !== "n3" ? own : [])] };
    }),
    "process",
    (entry) => entry.node === "n3" && entry.atMs < AT.injecting,
  );

const announcing = (flag: string, ledger: Ledger): Ledger => {
  return { ...ledger, header: { ...ledger.header, runbook: { ...RUNBOOK_RECORD, changes: [flag] } } };
};

/** n3 still fails its probes when the wait ends, so no member is restarted. */
const neverSteady = without(
  without(unanswered("n3", 17_900, Infinity), "restart"),
  "phase",
  (entry) => entry.phase === "rolling-restart",
);

const fatal = (notBeforeMs: number, atMs: number): Ledger =>
  withEntries(healthy, [{ kind: "log-line", atMs, notBeforeMs, node: "n2", process: "etcd", line: "panic: x" }]);
const scanned = (change: Partial<EntryOf<"log-scan">>): Ledger =>
  mapEntries(healthy, "log-scan", (entry) => ({ ...entry, ...change }));

const cases: readonly PlantedBugCase[] = [
  [
    "no-alarm",
    "an alarm is disarmed before the cluster is steady",
    withStatuses(19_000, 19_400, n2({ alarms: ["NOSPACE"] })),
    "passed",
    /No member reported/,
  ],
  [
    "no-alarm",
    "an alarm is raised after the restart",
    withStatuses(26_900, Infinity, n2({ alarms: ["CORRUPT"] })),
    "failed",
    /after the restart: n2 reports CORRUPT/,
  ],
  [
    "no-alarm",
    "an alarm is raised and disarmed during the runbook",
    withStatuses(12_000, 17_000, n2({ alarms: ["NOSPACE"] })),
    "passed",
    /No member reported/,
  ],
  [
    "no-alarm",
    "a member reports an error that is no alarm",
    withStatuses(21_900, 22_400, n2({ alarms: ["etcdserver: no leader"] })),
    "passed",
    /No member reported/,
  ],
  [
    "no-alarm",
    "a member omits its alarms in the last probe",
    withStatuses(22_000, 22_400, n2({ alarms: null })),
    "inconclusive",
    /after the recovery: n2 did not report/,
  ],
  [
    "no-alarm",
    "no probe ran after the restart",
    without(healthy, "cluster-probe", (probe) => probe.sentAtMs >= AT.allRestarted),
    "inconclusive",
    /after the restart: no cluster probe ran/,
  ],
  [
    "no-alarm",
    "the cluster never converged, and an alarm remains",
    withStatuses(21_000, 21_600, n2({ alarms: ["NOSPACE"] }), neverSteady),
    "failed",
    /NOSPACE/,
  ],
  ["no-alarm", "the cluster never converged", neverSteady, "inconclusive", /after the restart: no cluster probe ran/],
  [
    "no-learner",
    "a learner is listed during the hold",
    withStatuses(19_000, Infinity, withLearner),
    "failed",
    /n1 lists n3 as a learner/,
  ],
  [
    "no-learner",
    "a learner is listed only during the runbook",
    withStatuses(16_000, 17_500, withLearner),
    "passed",
    /No member listed/,
  ],
  [
    "no-learner",
    "a member reports no member list",
    withStatuses(22_000, 22_400, n2({ members: null })),
    "inconclusive",
    /n2 did not report/,
  ],
  [
    "quota-as-promised",
    "the quota differs after the restart",
    withStatuses(26_900, Infinity, n2({ quotaBytes: "5" })),
    "failed",
    /after the restart: n2 had 2147483648 bytes and has 5/,
  ],
  [
    "quota-as-promised",
    "a member reports no quota",
    withStatuses(AT.lastAction, Infinity, n2({ quotaBytes: null })),
    "inconclusive",
    /n2 did not report/,
  ],
  [
    "quota-as-promised",
    "a member reported no quota before the fault",
    withStatuses(0, AT.injecting, n2({ quotaBytes: null })),
    "inconclusive",
    /n2 before the fault/,
  ],
  [
    "cluster-id-as-promised",
    "a member is in another cluster",
    withStatuses(AT.lastAction, Infinity, n2({ clusterId: "5" })),
    "failed",
    /n2 was in cluster .* is in 5; it should have been kept/,
  ],
  [
    "cluster-id-as-promised",
    "the id is kept although a new one is promised",
    withSpec(healthy, { checks: [{ id: "cluster-id-as-promised", clusterId: "changed" }] }),
    "failed",
    /should have been changed/,
  ],
  [
    "cluster-id-as-promised",
    "the id changes as promised",
    withSpec(
      withStatuses(AT.injecting, Infinity, (status) => ({ ...status, clusterId: "5" })),
      { checks: [{ id: "cluster-id-as-promised", clusterId: "changed" }] },
    ),
    "passed",
    /was changed/,
  ],
  [
    "cluster-id-as-promised",
    "a runbook of the user's own makes a new cluster, although its plan promises the old one",
    withSpec(
      withStatuses(AT.injecting, Infinity, (status) => ({ ...status, clusterId: "5" })),
      { runbookKind: "given" },
    ),
    "failed",
    /should have been kept/,
  ],
  [
    "cluster-id-as-promised",
    "a runbook that promises no id leaves two clusters",
    withSpec(withStatuses(AT.lastAction, Infinity, n2({ clusterId: "5" })), {
      checks: [{ id: "cluster-id-as-promised", clusterId: "any" }],
    }),
    "failed",
    /n2 was in cluster/,
  ],
  [
    "cluster-id-as-promised",
    "the members disagreed on the id before the fault",
    withStatuses(0, AT.injecting, n2({ clusterId: "5" })),
    "inconclusive",
    /before the fault is not known/,
  ],
  [
    "member-lists-agree",
    "one list lacks a member",
    withStatuses(21_900, 22_400, (status) =>
      status.node === "n2" ? { ...status, members: status.members?.slice(0, 2) ?? null } : status,
    ),
    "failed",
    /n1 and n3: .*; n2: /,
  ],
  [
    "member-lists-agree",
    "the lists differ only in order",
    withStatuses(18_000, Infinity, (status) =>
      status.node === "n2" ? { ...status, members: status.members?.toReversed() ?? null } : status,
    ),
    "passed",
    /same ids/,
  ],
  [
    "every-member-writes",
    "writes fail after the restart for less than the timeout",
    unanswered("n3", AT.steadyAfterRestart, Infinity),
    "inconclusive",
    /after the restart: n3: none of the last 4 writes in 300 ms/,
  ],
  [
    "every-member-writes",
    "only the last write fails",
    unanswered("n3", 22_400, 22_500),
    "inconclusive",
    /after the recovery: n3: none of the last 1 writes/,
  ],
  [
    "every-member-writes",
    "one write is acknowledged and none after it",
    unanswered("n3", 21_700, 22_500),
    "failed",
    /after the recovery: n3: none of the last \d+ writes in \d+ ms/,
  ],
  [
    "every-member-writes",
    "the harness stalled during every probe",
    withStalledProbes(AT.readBack, AT.rollingRestart),
    "inconclusive",
    /after the recovery: n1: no probe gave a result/,
  ],
  [
    "every-member-writes",
    "probes without a result separate two short outages",
    withStalledProbes(21_800, 22_400, unanswered("n3", 21_600, 22_500)),
    "inconclusive",
    /after the recovery: n3: none of the last 1 writes/,
  ],
  [
    "every-member-writes",
    "a member exits after its last write",
    withExitAt(27_400),
    "failed",
    /after the restart: n3: etcd exited unexpectedly with exit code 2/,
  ],
  [
    "every-member-writes",
    "a member exits during the rolling restart",
    withExitAt(23_000),
    "passed",
    /Every member acknowledged/,
  ],
  [
    "every-member-writes",
    "a member is not probed",
    without(healthy, "service-probe", (probe) => probe.node === "n3" && probe.sentAtMs > AT.readBack),
    "inconclusive",
    /n3: no probe/,
  ],
  [
    "every-member-writes",
    "a member never came back",
    neverSteady,
    "failed",
    /n3 did not accept writes when Drillbook stopped waiting/,
  ],
  [
    "every-member-writes",
    "a proven failure ends the wait before a member is back",
    withEntries(neverSteady, [{ kind: "failure-proven", atMs: 19_000, check: "revision-monotonic", graceMs: 2000 }]),
    "inconclusive",
    /later n3 accepts no writes/,
  ],
  [
    "configuration-kept",
    "a flag appears only at the restart",
    mapStarts(addFlags("n1", AT.rollingRestart, Infinity, "--force-new-cluster")),
    "failed",
    [
      "`--force-new-cluster` is still in n1's start command, so the member drops all other members at its next restart.\n",
      /^`--force-new-cluster`.*\n.*$/,
    ],
  ],
  ...(
    [
      [
        ["etcd", "--name=n1", "--unsafe-no-fsync=T"],
        "on n1, unsafe-no-fsync was not set and is now T, so a power failure can lose",
      ],
      [
        ["etcd", "--name=n1", "-pre-vote", "false"],
        /on n1, pre-vote was not set and is now false, so the member can force a leader election/,
      ],
      [
        ["etcd", "--force-new-cluster=false", "--force-new-cluster", "--name=n1"],
        /`--force-new-cluster` is still in n1/,
      ],
    ] as const
  ).map(([command, expectedText]): PlantedBugCase => [
    "configuration-kept",
    `n1 starts as ${command.join(" ")}`,
    startedAs(...command),
    "failed",
    expectedText,
  ]),
  ...["0", "f", "F", "false", "False", "FALSE"].map((value): PlantedBugCase => [
    "configuration-kept",
    `force-new-cluster is set to ${value}`,
    startedAs("/usr/bin/etcd", "--name=n1", `--force-new-cluster=${value}`),
    "passed",
    KEPT,
  ]),
  ...(
    [
      [["env", "ETCD_FORCE_NEW_CLUSTER=true", "etcd", "--name=n1"], /through env/],
      [["/bin/sh", "/etc/etcd/start.sh"], /through sh/],
      [[], /through an unknown program/],
      [["etcd-3.7.3", "--name=n1"], /through etcd-3/],
      [["etcd", "--name=n1", "--config-file=/x"], /from a file that could not be read/],
    ] as const
  ).map(([command, expectedText]): PlantedBugCase => [
    "configuration-kept",
    `n1 starts as "${command.join(" ")}"`,
    startedAs(...command),
    "inconclusive",
    expectedText,
  ]),
  ...(
    [
      ["is unchanged", (text) => text, "passed", KEPT],
      ["writes out a default", (text) => `${text}heartbeat-interval: 100\n`, "passed", KEPT],
      [
        "spells true differently",
        (text) => text.replace("client-cert-auth: true", "client-cert-auth: 1"),
        "passed",
        KEPT,
      ],
      ["has a new cluster token", (text) => text.replace("token: run-1", "token: new"), "passed", KEPT],
      [
        "gains a setting",
        (text) => `${text}unsafe-no-fsync: true\n`,
        "failed",
        "on n1, unsafe-no-fsync was not set and is now true, so a power failure can lose",
      ],
      [
        "turns off client certificates",
        (text) => text.replace("client-cert-auth: true", "client-cert-auth: false"),
        "failed",
        [
          "\non n1, client-cert-auth was true and is now false, so anyone who can connect to etcd can read and write all data",
          /\non n1, client-cert-auth .* all data$/,
        ],
      ],
      [
        "turns off peer certificates",
        (text) => text.replace(/(peer-transport-security:\n *client-cert-auth:) true/, "$1 false"),
        "failed",
        [
          "\non n1, peer-client-cert-auth was true and is now false, so anyone who can connect to the peer port can impersonate a member",
          /\non n1, peer-client-cert-auth .* a member$/,
        ],
      ],
      [
        "raises the quota",
        (text) => text.replace("20000000", "30000000"),
        "passed",
        /note: on n1, quota-backend-bytes was 20000000 and is now 30000000$/,
      ],
      ["lowers the quota", (text) => text.replace("20000000", "10000000"), "failed", /rejects writes sooner/],
      [
        "logs less",
        (text) => `${text}log-level: warn\n`,
        "passed",
        /note: on n1, log-level was not set and is now warn$/,
      ],
      [
        "drops loopback",
        (text) => text.replace(",https://127.0.0.1:2379", ""),
        "failed",
        /127.0.0.1:2379 is no longer reachable/,
      ],
      [
        "listens everywhere",
        (text) => text.replace(/(listen-client-urls:) .*/, "$1 https://0.0.0.0:2379"),
        "passed",
        /note: on n1, listen-client-urls/,
      ],
      ["repeats a key", (text) => `${text}quota-backend-bytes: 20000000\n`, "passed", KEPT],
      ["repeats a key with a bad value", (text) => `${text}quota-backend-bytes: 1000\n`, "failed", /runs out of space/],
      ["cannot be parsed", (text) => `${text}name: [`, "inconclusive", /from a file that could not be read/],
      ["cannot be read", () => null, "inconclusive", /n1: etcd takes its settings from a file that could not/],
    ] satisfies readonly (readonly [string, (text: string) => string | null, Finding["outcome"], ExpectedText])[]
  ).map(([what, change, outcome, expectedText]): PlantedBugCase => [
    "configuration-kept",
    `a configuration file ${what}`,
    configured(change),
    outcome,
    expectedText,
  ]),
  [
    "configuration-kept",
    "a new node has the same configuration file as the others",
    without(
      configured((text) => text),
      "process",
      (entry) => entry.node === "n3" && entry.atMs < AT.injecting,
    ),
    "passed",
    KEPT,
  ],
  [
    "configuration-kept",
    "a member runs another version of etcd",
    withServerAtHand(startedAs("etcd-3.7.3", "--name=n1"), "etcd-3.7.3", "3.7.3"),
    "passed",
    /note: on n1, program was etcd and is now etcd-3.7.3/,
  ],
  [
    "configuration-kept",
    "a flag turns off client certificates",
    mapStarts((start) => ({
      ...start,
      command: ["etcd", `--name=${start.node}`, `--client-cert-auth=${start.atMs < AT.injecting}`],
    })),
    "failed",
    [
      ...NODES.map(
        (node) =>
          `\non ${node}, client-cert-auth was true and is now false, so anyone who can connect to etcd can read and write all data`,
      ),
      /(\non n\d, client-cert-auth .* all data){3}$/,
    ],
  ],
  [
    "configuration-kept",
    "an environment variable adds a setting",
    mapStarts((start) => (start.atMs < 15_000 ? start : { ...start, variables: ["ETCD_UNSAFE_NO_FSYNC=true"] })),
    "failed",
    /on n1, unsafe-no-fsync was not set and is now true/,
  ],
  [
    "configuration-kept",
    "the new variables are overridden by a flag, unrelated, or set by Kubernetes",
    mapStarts((start) => ({
      ...start,
      variables: start.atMs < 15_000 ? [] : ["ETCD_NAME=x", "HOME", "ETCD_CLIENT_SERVICE_HOST=10.0.0.1"],
    })),
    "passed",
    KEPT,
  ],
  [
    "configuration-kept",
    "force-new-cluster is removed from the environment file without a restart",
    mapStarts((start) =>
      start.node === "n1" && start.atMs > AT.injected && start.atMs < AT.readBack
        ? { ...start, variables: ["ETCD_FORCE_NEW_CLUSTER=true"] }
        : start,
    ),
    "passed",
    KEPT,
  ],
  [
    "configuration-kept",
    "force-new-cluster is set only during the runbook",
    mapStarts(addFlags("n1", 14_000, 15_000, "--force-new-cluster")),
    "passed",
    KEPT,
  ],
  [
    "configuration-kept",
    "a new member changes only bootstrap flags, its name and its data folder",
    mapStarts((start) =>
      start.node === "n1" || start.atMs < AT.injected
        ? start
        : { ...start, command: ["etcd", "--name=new", "--data-dir=/new", "--initial-cluster-state=existing"] },
    ),
    "passed",
    KEPT,
  ],
  ["configuration-kept", "a new node has the same flags as the others", onNewNode(true), "passed", KEPT],
  [
    "configuration-kept",
    "a new node lacks flags that the others have",
    onNewNode(false),
    "failed",
    ["on n3, cert-file was /n3/127-0-50-3.pem and is now not set", "on n3, 127.0.50.3:2379 is no longer reachable"],
  ],
  [
    "configuration-kept",
    "the change is announced",
    announcing("force-new-cluster", mapStarts(addFlags("n1", 15_000, Infinity, "--force-new-cluster"))),
    "passed",
    "except for the listed changes.\nallowed: `--force-new-cluster` is still in n1",
  ],
  [
    "configuration-kept",
    "only another change is announced",
    announcing("unsafe-no-fsync", mapStarts(addFlags("n1", 15_000, Infinity, "--force-new-cluster"))),
    "failed",
    /`--force-new-cluster` is still in n1/,
  ],
  [
    "configuration-kept",
    "a step leaves a process running",
    mapEntries(healthy, "left-running", (entry) => ({ ...entry, processes: ["n2: 7 etcd --name=n2"] })),
    "failed",
    "on n2, `etcd --name=n2` (PID 7) was started by a step",
  ],
  [
    "configuration-kept",
    "the runbook deleted a Secret of the platform",
    withEntries(healthy, [{ kind: "platform-changes", atMs: AT.readBack, changes: ["Secret default/tls is gone"] }]),
    "failed",
    "Secret default/tls is gone.",
  ],
  [
    "configuration-kept",
    "the runbook announces that it changes the platform",
    announcing(
      "platform",
      withEntries(healthy, [{ kind: "platform-changes", atMs: AT.readBack, changes: ["Secret default/tls is gone"] }]),
    ),
    "passed",
    /allowed: Secret default\/tls is gone/,
  ],
  [
    "configuration-kept",
    "the drill itself asks for a larger quota",
    withSpec(mapStarts(addFlags("n1", 15_000, Infinity, "--quota-backend-bytes=9000000000")), {
      checks: [{ id: "configuration-kept" }, { id: "quota-as-promised", quota: "raised" }],
    }),
    "passed",
    /allowed: .*quota-backend-bytes/,
  ],
  [
    "configuration-kept",
    "the scan for stray processes is missing",
    without(healthy, "left-running"),
    "inconclusive",
    /left processes running/,
  ],
  [
    "configuration-kept",
    "no member was restarted",
    without(healthy, "restart"),
    "inconclusive",
    /not confirm a restart/,
  ],
  [
    "configuration-kept",
    "a node's start is not recorded",
    without(healthy, "process", (entry) => entry.node === "n2"),
    "inconclusive",
    /n2/,
  ],
  [
    "configuration-kept",
    "no start from before the fault is recorded",
    without(healthy, "process", (entry) => entry.atMs < AT.injecting),
    "inconclusive",
    /missing a recorded start command/,
  ],
  [
    "configuration-kept",
    "the runbook was cut short",
    cutAt(mapStarts(addFlags("n1", 14_000, Infinity, "--force-new-cluster")), 15_000),
    "inconclusive",
    /recorded/,
  ],
  ["no-fatal-log-line", "a member panics during the runbook", fatal(16_000, 16_500), "passed", /No fatal line/],
  [
    "no-fatal-log-line",
    "a panic may precede the recovery",
    fatal(17_000, 19_000),
    "inconclusive",
    /possibly outside that period: n2: etcd: panic/,
  ],
  ["no-fatal-log-line", "a panic may follow the drill", fatal(27_400, 27_600), "inconclusive", /possibly outside/],
  [
    "no-fatal-log-line",
    "a member panics during the rolling restart",
    fatal(23_100, 23_400),
    "failed",
    /n2: etcd: panic/,
  ],
  [
    "no-fatal-log-line",
    "a log was not scanned",
    without(healthy, "log-scan", (entry) => entry.node === "n3"),
    "inconclusive",
    /n3: its log was not scanned/,
  ],
  ["no-fatal-log-line", "a log could not be read", scanned({ reason: "EACCES" }), "inconclusive", /n1: EACCES/],
  ["no-fatal-log-line", "a log is empty", scanned({ bytes: 0 }), "inconclusive", /is empty/],
  [
    "no-fatal-log-line",
    "the scan ended before the restart",
    scanned({ untilMs: 23_000 }),
    "inconclusive",
    /for the whole period/,
  ],
  [
    "no-fatal-log-line",
    "the scan ended before the last probes",
    scanned({ untilMs: AT.steadyAfterRestart }),
    "inconclusive",
    /for the whole period/,
  ],
  ["no-fatal-log-line", "the scan began late", scanned({ fromMs: 20_000 }), "inconclusive", /for the whole period/],
  [
    "no-fatal-log-line",
    "the cluster never converged",
    neverSteady,
    "inconclusive",
    /did not see the cluster recover, so/,
  ],
];

registerPlantedBugTests(cases);

/** Promises a higher quota, which only these nodes report. */
const raised = (...nodes: readonly string[]): Ledger => {
  const checks = healthy.header.spec.checks.map((check) =>
    check.id === "quota-as-promised" ? { ...check, quota: "raised" as const } : check,
  );
  const higher = (status: MemberStatus): MemberStatus =>
    nodes.includes(status.node) ? { ...status, quotaBytes: "10000000000000000000" } : status;
  return withStatuses(AT.injecting, Infinity, higher, withSpec(healthy, { checks }));
};

test.each([
  [["n1", "n2", "n3"], "passed", /a higher quota than before/],
  [["n1", "n2"], "failed", /n3 had 2147483648 bytes and has 2147483648/],
  [[], "failed", /was not raised/],
] as const)("requires a promised higher quota on every member: raised on %j", (nodes, outcome, expectedText) => {
  const finding = findingOf(raised(...nodes), "quota-as-promised");
  expect(finding.outcome).toBe(outcome);
  expect(findingText(finding)).toMatch(expectedText);
});

describe("a ledger that ends during the wait for recovery", () => {
  const ids: readonly CheckId[] = [
    "no-alarm",
    "no-learner",
    "quota-as-promised",
    "cluster-id-as-promised",
    "member-lists-agree",
    "every-member-writes",
  ];

  test.each(ids)("leaves %s inconclusive", (id) => {
    const spoilt = withStatuses(AT.lastAction, Infinity, (status) =>
      withLearner({ ...status, alarms: ["CORRUPT"], quotaBytes: "1", clusterId: "5" }),
    );
    expect(findingOf(cutAt(spoilt, 21_000), id).outcome).toBe("inconclusive");
  });
});

test("does not blame the runbook for an alarm when a member was unhealthy before the fault", () => {
  const unhealthy = unanswered("n2", 10_000, 10_001, withStatuses(22_000, 22_400, n2({ alarms: ["CORRUPT"] })));
  expect(findingOf(unhealthy, "no-alarm").outcome).toBe("inconclusive");
  expect(judge(unhealthy).outcome).toBe("inconclusive");
});

test("leaves the membership checks inconclusive when any one member does not answer", () => {
  const silent: Partial<MemberStatus> = {
    answered: false,
    clusterId: null,
    memberId: null,
    alarms: null,
    members: null,
    quotaBytes: null,
  };

  for (const node of NODES) {
    const ledger = withStatuses(18_000, Infinity, (status) =>
      status.node === node ? { ...status, ...silent } : status,
    );
    for (const id of [
      "no-alarm",
      "no-learner",
      "quota-as-promised",
      "cluster-id-as-promised",
      "member-lists-agree",
    ] as const) {
      expect(findingOf(ledger, id).outcome).toBe("inconclusive");
    }
  }
});

test("leaves every-member-writes inconclusive when the cluster is not steady after the restart", () => {
  const notSteady = mapEntries(healthy, "restart", (entry): RestartEntry =>
    entry.event === "steady-again" ? { ...entry, event: "not-steady", node: "n3" } : entry,
  );

  const finding = findingOf(notSteady, "every-member-writes");

  expect(finding.outcome).toBe("inconclusive");
  expect(finding.details).toContain(
    "after the restart: n3: its writes were not checked, because Drillbook had not confirmed a healthy cluster",
  );
});

test.for([
  ["has exited as a finished job", "/bin/cp", AT.runbookStarted + 20, "passed"],
  ["still runs another program as unrelated", "/bin/cp", AT.steadyAfterRestart + 60_000, "passed"],
  ["still runs etcd as a possible member", "/usr/bin/etcd", AT.steadyAfterRestart + 60_000, "inconclusive"],
] as const)("treats a new service that %s", ([, program, exitMs, outcome]) => {
  const job = { kind: "process", node: "n1", process: "backup", pid: 900, signal: null } as const;
  const ledger = withEntries(healthy, [
    {
      ...job,
      atMs: AT.runbookStarted + 10,
      event: "started",
      actor: "runbook",
      command: [program],
      variables: [],
      exitCode: null,
    },
    { ...job, atMs: exitMs, event: "exited", actor: null, command: null, variables: null, exitCode: 0 },
  ]);

  expect(findingOf(ledger, "configuration-kept").outcome).toBe(outcome);
});

test("does not compare the settings of a one-shot service that also ran before the fault", () => {
  const job = { kind: "process", node: "n1", process: "mount-disk", pid: 900, signal: null, actor: null } as const;
  const runs = [10, AT.runbookStarted + 10].flatMap((atMs) => [
    { ...job, atMs, event: "started" as const, command: ["/bin/true"], variables: [], exitCode: null },
    { ...job, atMs: atMs + 10, event: "exited" as const, command: null, variables: null, exitCode: 0 },
  ]);

  expect(findingOf(withEntries(healthy, runs), "configuration-kept").outcome).toBe("passed");
});
