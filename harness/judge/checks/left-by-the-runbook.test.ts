/** The checks of what the runbook has left behind: what proves a violation, what does not, and when they may not decide. */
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
  withPlan,
} from "../../../fixtures/ledgers/build.ts";
import { clientUrl, peerUrl } from "../../../fixtures/ledgers/header.ts";
import { findingOf, findingText } from "../../../fixtures/ledgers/planted.ts";
import type { CheckId, Ledger, LogScanEntry, MemberStatus, ProcessEntry, RestartEntry } from "../../ledger/index.ts";
import { etcdConfiguration } from "../../platforms/etcd/layout.ts";
import { judge, type Finding } from "../index.ts";

const healthy = healthyLedger();

/** The looks sent within [fromMs, untilMs), with the views changed. */
const seen = (
  fromMs: number,
  untilMs: number,
  change: (status: MemberStatus) => MemberStatus,
  ledger = healthy,
): Ledger =>
  mapEntries(ledger, "cluster-probe", (one) =>
    one.sentAtMs >= fromMs && one.sentAtMs < untilMs
      ? { ...one, statuses: one.statuses.map((status) => change(status)) }
      : one,
  );
const n2 =
  (change: Partial<MemberStatus>) =>
  (status: MemberStatus): MemberStatus =>
    status.node === "n2" ? { ...status, ...change } : status;
const learning = (status: MemberStatus): MemberStatus => ({
  ...status,
  members: status.members?.map((one, index) => ({ ...one, isLearner: index === 2 })) ?? null,
});

const unanswered = (node: string, fromMs: number, untilMs: number, ledger = healthy): Ledger =>
  mapEntries(ledger, "service-probe", (one) =>
    one.node === node && one.sentAtMs >= fromMs && one.sentAtMs < untilMs
      ? { ...one, ok: false, reason: "deadline" }
      : one,
  );

const nobodyKnows = (fromMs: number, untilMs: number, ledger = healthy): Ledger =>
  mapEntries(ledger, "service-probe", (one) =>
    one.sentAtMs >= fromMs && one.sentAtMs < untilMs ? { ...one, ok: null, reason: "harness-stood-still" } : one,
  );

const endingAt = (atMs: number): Ledger =>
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

const starting = (change: (start: ProcessEntry) => ProcessEntry, ledger = healthy): Ledger =>
  mapEntries(ledger, "process", (one) => (one.event === "started" ? change(one) : one));
const started =
  (node: string, fromMs: number, untilMs: number, ...flags: readonly string[]) =>
  (start: ProcessEntry): ProcessEntry =>
    start.node === node && start.atMs >= fromMs && start.atMs < untilMs
      ? { ...start, command: [...(start.command ?? []), ...flags] }
      : start;

const startedAs = (...command: readonly string[]): Ledger =>
  starting((start) => (start.node === "n1" && start.atMs >= 15_000 ? { ...start, command } : start));

/** Beside its own programs the drill had the server of another version on the nodes, which says `version` of itself. */
const withServerAtHand = (ledger: Ledger, name: string, version: string): Ledger => {
  const { header } = ledger;
  const programs = [...header.environment.programs, { name, version, source: "cache", sha256: "04".repeat(32) }];
  return { ...ledger, header: { ...header, environment: { ...header.environment, programs } } };
};

/** All members are started by files, as on the machines of a drill; the runbook has left that of n1 changed. Null: it could not be read. */
const configured = (change: (text: string) => string | null): Ledger => {
  const flags = ["--quota-backend-bytes=20000000"];
  const members = NODES.map((name) => ({ name, clientUrl: clientUrl(name), peerUrl: peerUrl(name) }));
  return starting((start) => {
    const member = members.find(({ name }) => name === start.node);
    if (member === undefined) return start;
    const text = etcdConfiguration({ member, initialCluster: members, token: "run-1", flags });
    const configuration = start.node === "n1" && start.atMs >= 15_000 ? change(text) : text;
    const command = ["/usr/local/bin/etcd", "--config-file=/etc/etcd/etcd.conf.yml"];
    return { ...start, command, ...(configuration === null ? {} : { configuration }) };
  });
};

const KEPT = /^Every member has the settings from before the fault\.$/;

/** The member of n3 has none before it; the others have settings with their own names and addresses. */
const onNewNode = (isAlike: boolean): Ledger =>
  without(
    starting((start) => {
      const address = `127.0.50.${start.node.slice(1)}`;
      const own = [
        `--cert-file=/${start.node}/${address.replaceAll(".", "-")}.pem`,
        `--listen-client-urls=https://${address}:2379`,
      ];
      return { ...start, command: ["etcd", `--name=${start.node}`, ...(isAlike || start.node !== "n3" ? own : [])] };
    }),
    "process",
    (one) => one.node === "n3" && one.atMs < AT.injecting,
  );

const announcing = (flag: string, ledger: Ledger): Ledger => {
  return { ...ledger, header: { ...ledger.header, runbook: { ...RUNBOOK_RECORD, changes: [flag] } } };
};

/** It never converged: one stream stands bad when the wait ends, and no member is restarted. */
const neverSteady = without(
  without(unanswered("n3", 17_900, Infinity), "restart"),
  "phase",
  (one) => one.phase === "rolling-restart",
);

const fatal = (notBeforeMs: number, atMs: number): Ledger =>
  withEntries(healthy, [{ kind: "log-line", atMs, notBeforeMs, node: "n2", process: "etcd", line: "panic: x" }]);
const scanned = (change: Partial<LogScanEntry>): Ledger =>
  mapEntries(healthy, "log-scan", (one) => ({ ...one, ...change }));

type Case = readonly [id: CheckId, what: string, ledger: Ledger, outcome: Finding["outcome"], says: RegExp];

const cases: readonly Case[] = [
  [
    "no-alarm",
    "raised and disarmed before steady state returned for good",
    seen(19_000, 19_400, n2({ alarms: ["NOSPACE"] })),
    "passed",
    /No member reported/,
  ],
  [
    "no-alarm",
    "raised after the restart",
    seen(26_900, Infinity, n2({ alarms: ["CORRUPT"] })),
    "failed",
    /after the restart: n2 reports CORRUPT/,
  ],
  [
    "no-alarm",
    "raised while the runbook was followed, and disarmed by it",
    seen(12_000, 17_000, n2({ alarms: ["NOSPACE"] })),
    "passed",
    /No member reported/,
  ],
  [
    "no-alarm",
    "an error that is no alarm",
    seen(21_900, 22_400, n2({ alarms: ["etcdserver: no leader"] })),
    "passed",
    /No member reported/,
  ],
  [
    "no-alarm",
    "one member did not tell at last",
    seen(22_000, 22_400, n2({ alarms: null })),
    "inconclusive",
    /after convergence: n2 did not report/,
  ],
  [
    "no-alarm",
    "nobody looked after the restart",
    without(healthy, "cluster-probe", (one) => one.sentAtMs >= AT.allRestarted),
    "inconclusive",
    /after the restart: no cluster probe ran/,
  ],
  [
    "no-alarm",
    "it never converged, and the alarm stands",
    seen(21_000, 21_600, n2({ alarms: ["NOSPACE"] }), neverSteady),
    "failed",
    /NOSPACE/,
  ],
  ["no-alarm", "it never converged", neverSteady, "inconclusive", /after the restart: no cluster probe ran/],
  ["no-learner", "during the hold", seen(19_000, Infinity, learning), "failed", /n1 lists n3 as a learner/],
  ["no-learner", "while the runbook was followed", seen(16_000, 17_500, learning), "passed", /No member listed/],
  [
    "no-learner",
    "one member told no list",
    seen(22_000, 22_400, n2({ members: null })),
    "inconclusive",
    /n2 did not report/,
  ],
  [
    "quota-as-promised",
    "after the restart",
    seen(26_900, Infinity, n2({ quotaBytes: "5" })),
    "failed",
    /after the restart: n2 had 2147483648 bytes and has 5/,
  ],
  [
    "quota-as-promised",
    "not told",
    seen(AT.lastAction, Infinity, n2({ quotaBytes: null })),
    "inconclusive",
    /n2 did not report/,
  ],
  [
    "quota-as-promised",
    "not told before the fault",
    seen(0, AT.injecting, n2({ quotaBytes: null })),
    "inconclusive",
    /n2 before the fault/,
  ],
  [
    "cluster-id-as-promised",
    "one member in another cluster",
    seen(AT.lastAction, Infinity, n2({ clusterId: "5" })),
    "failed",
    /n2 was in cluster .* is in 5; it should have been kept/,
  ],
  [
    "cluster-id-as-promised",
    "kept, where a new one was promised",
    withPlan(healthy, { checks: [{ id: "cluster-id-as-promised", clusterId: "changed" }] }),
    "failed",
    /should have been changed/,
  ],
  [
    "cluster-id-as-promised",
    "changed as promised",
    withPlan(
      seen(AT.injecting, Infinity, (status) => ({ ...status, clusterId: "5" })),
      { checks: [{ id: "cluster-id-as-promised", clusterId: "changed" }] },
    ),
    "passed",
    /was changed/,
  ],
  [
    "cluster-id-as-promised",
    "a runbook of the user's own makes a new cluster, although its plan promises the old one",
    withPlan(
      seen(AT.injecting, Infinity, (status) => ({ ...status, clusterId: "5" })),
      { runbookKind: "given" },
    ),
    "failed",
    /should have been kept/,
  ],
  [
    "cluster-id-as-promised",
    "a runbook that promises no id leaves two clusters",
    withPlan(seen(AT.lastAction, Infinity, n2({ clusterId: "5" })), {
      checks: [{ id: "cluster-id-as-promised", clusterId: "any" }],
    }),
    "failed",
    /n2 was in cluster/,
  ],
  [
    "cluster-id-as-promised",
    "not agreed upon before",
    seen(0, AT.injecting, n2({ clusterId: "5" })),
    "inconclusive",
    /before the fault is not known/,
  ],
  [
    "member-lists-agree",
    "one lacks a member",
    seen(21_900, 22_400, (status) =>
      status.node === "n2" ? { ...status, members: status.members?.slice(0, 2) ?? null } : status,
    ),
    "failed",
    /n1, n3: .*; n2: /,
  ],
  [
    "member-lists-agree",
    "the same in another order",
    seen(18_000, Infinity, (status) =>
      status.node === "n2" ? { ...status, members: status.members?.toReversed() ?? null } : status,
    ),
    "passed",
    /same ids/,
  ],
  [
    "every-member-writes",
    "none after the restart, for too short a time to tell",
    unanswered("n3", AT.steadyAfterRestart, Infinity),
    "inconclusive",
    /after the restart: n3: none of the last 4 writes in 300 ms/,
  ],
  [
    "every-member-writes",
    "the last one of many fails",
    unanswered("n3", 22_400, 22_500),
    "inconclusive",
    /after convergence: n3: none of the last 1 writes/,
  ],
  [
    "every-member-writes",
    "one write is acknowledged and none after it",
    unanswered("n3", 21_700, 22_500),
    "failed",
    /after convergence: n3: none of the last \d+ writes in \d+ ms/,
  ],
  [
    "every-member-writes",
    "the harness stood still, so that nobody knows of any write",
    nobodyKnows(AT.readBack, AT.rollingRestart),
    "inconclusive",
    /after convergence: n1: no probe gave a result/,
  ],
  [
    "every-member-writes",
    "nobody knows of what may have been acknowledged between two short silences",
    nobodyKnows(21_800, 22_400, unanswered("n3", 21_600, 22_500)),
    "inconclusive",
    /after convergence: n3: none of the last 1 writes/,
  ],
  [
    "every-member-writes",
    "its process ends by itself after the last of them",
    endingAt(27_400),
    "failed",
    /after the restart: n3: etcd ended by itself with exit code 2/,
  ],
  [
    "every-member-writes",
    "its process ends by itself in the rolling restart",
    endingAt(23_000),
    "passed",
    /Each of 3 members/,
  ],
  [
    "every-member-writes",
    "nobody probed",
    without(healthy, "service-probe", (one) => one.node === "n3" && one.sentAtMs > AT.readBack),
    "inconclusive",
    /n3: no probe/,
  ],
  ["every-member-writes", "a member never came back", neverSteady, "failed", /after convergence: n3: none of/],
  [
    "configuration-kept",
    "a setting that only the next start has",
    starting(started("n1", AT.rollingRestart, Infinity, "--force-new-cluster")),
    "failed",
    /^`--force-new-cluster` is still in n1's start command: it drops all other members at its next restart\.\n[^\n]*$/,
  ],
  ...(
    [
      [["etcd", "--name=n1", "--unsafe-no-fsync=T"], /n1: unsafe-no-fsync was not set and is T: a power failure loses/],
      [["etcd", "--name=n1", "-pre-vote", "false"], /n1: pre-vote was not set and is false$/],
      [
        ["etcd", "--force-new-cluster=false", "--force-new-cluster", "--name=n1"],
        /`--force-new-cluster` is still in n1/,
      ],
      [["etcd", "--name=other"], /n1: name was n1 and is other$/],
      [["etcd"], /n1: name was n1 and is not set$/],
    ] as const
  ).map(([command, says]): Case => ["configuration-kept", command.join(" "), startedAs(...command), "failed", says]),
  ...["0", "f", "F", "false", "False", "FALSE"].map((value): Case => [
    "configuration-kept",
    `switched off by ${value}`,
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
  ).map(([command, says]): Case => [
    "configuration-kept",
    command.join(" "),
    startedAs(...command),
    "inconclusive",
    says,
  ]),
  ...(
    [
      ["nothing", (text) => text, "passed", KEPT],
      ["a file that is no YAML", (text) => `${text}a: [`, "failed", /and is not set/],
      ["a default that is written out", (text) => `${text}heartbeat-interval: 100\n`, "passed", KEPT],
      [
        "another spelling of true",
        (text) => text.replace("client-cert-auth: true", "client-cert-auth: 1"),
        "passed",
        KEPT,
      ],
      ["a new cluster's token", (text) => text.replace("token: run-1", "token: new"), "passed", KEPT],
      [
        "a setting at the end",
        (text) => `${text}unsafe-no-fsync: true\n`,
        "failed",
        /n1: unsafe-no-fsync was not set and is true: a power failure loses/,
      ],
      [
        "that clients need certificates",
        (text) => text.replace("client-cert-auth: true", "client-cert-auth: false"),
        "failed",
        /\nn1: client-cert-auth was true and is false: everybody who reaches it can read and write all data$/,
      ],
      [
        "that peers need them",
        (text) => text.replace(/(peer-transport-security:\n *client-cert-auth:) true/, "$1 false"),
        "failed",
        /\nn1: peer-client-cert-auth was true and is false: everybody who reaches it can pose as a member$/,
      ],
      [
        "a number",
        (text) => text.replace("20000000", "30000000"),
        "failed",
        /n1: quota-backend-bytes was 20000000 and is 30000000$/,
      ],
      ["more than can be read", () => null, "inconclusive", /n1: etcd takes its settings from a file that could not/],
    ] satisfies readonly (readonly [string, (text: string) => string | null, Finding["outcome"], RegExp])[]
  ).map(([what, change, outcome, says]): Case => [
    "configuration-kept",
    `in the file of one member ${what} was changed`,
    configured(change),
    outcome,
    says,
  ]),
  [
    "configuration-kept",
    "a member where there was none, with a file as the others have it",
    without(
      configured((text) => text),
      "process",
      (one) => one.node === "n3" && one.atMs < AT.injecting,
    ),
    "passed",
    KEPT,
  ],
  [
    "configuration-kept",
    "with the server of another version that lay beside it",
    withServerAtHand(startedAs("etcd-3.7.3", "--name=n1"), "etcd-3.7.3", "3.7.3"),
    "failed",
    /n1: program was etcd and is etcd-3.7.3/,
  ],
  [
    "configuration-kept",
    "client certificates are not asked for any more",
    starting((start) => ({
      ...start,
      command: ["etcd", `--name=${start.node}`, `--client-cert-auth=${start.atMs < AT.injecting}`],
    })),
    "failed",
    /(n\d: client-cert-auth was true and is false: everybody who reaches it can read and write all data\n?){3}$/,
  ],
  [
    "configuration-kept",
    "by a variable",
    starting((start) => (start.atMs < 15_000 ? start : { ...start, variables: ["ETCD_UNSAFE_NO_FSYNC=true"] })),
    "failed",
    /n1: unsafe-no-fsync was not set and is true/,
  ],
  [
    "configuration-kept",
    "by a variable that its flag overrules, one that is none of its settings, and one of Kubernetes",
    starting((start) => ({
      ...start,
      variables: start.atMs < 15_000 ? [] : ["ETCD_NAME=x", "HOME", "ETCD_CLIENT_SERVICE_HOST=10.0.0.1"],
    })),
    "passed",
    KEPT,
  ],
  [
    "configuration-kept",
    "removed from the environment file, without another restart",
    starting((start) =>
      start.node === "n1" && start.atMs > AT.injected && start.atMs < AT.readBack
        ? { ...start, variables: ["ETCD_FORCE_NEW_CLUSTER=true"] }
        : start,
    ),
    "passed",
    KEPT,
  ],
  [
    "configuration-kept",
    "only while the runbook used it",
    starting(started("n1", 14_000, 15_000, "--force-new-cluster")),
    "passed",
    KEPT,
  ],
  [
    "configuration-kept",
    "what only a first start reads, and the name and folder of a member that was made anew",
    starting((start) =>
      start.node === "n1" || start.atMs < AT.injected
        ? start
        : { ...start, command: ["etcd", "--name=new", "--data-dir=/new", "--initial-cluster-state=existing"] },
    ),
    "passed",
    KEPT,
  ],
  ["configuration-kept", "a member where there was none, as the others", onNewNode(true), "passed", KEPT],
  [
    "configuration-kept",
    "a member where there was none, without what the others have",
    onNewNode(false),
    "failed",
    /n3: cert-file was \/n3\/127-0-50-3.pem and is not set\nn3: listen-client-urls was https:\/\/127.0.50.3:2379 and is not set$/,
  ],
  [
    "configuration-kept",
    "announced",
    announcing("force-new-cluster", starting(started("n1", 15_000, Infinity, "--force-new-cluster"))),
    "passed",
    /but for what the runbook announces\.\nannounced: `--force-new-cluster` is still in n1/,
  ],
  [
    "configuration-kept",
    "another one is announced",
    announcing("unsafe-no-fsync", starting(started("n1", 15_000, Infinity, "--force-new-cluster"))),
    "failed",
    /`--force-new-cluster` is still in n1/,
  ],
  [
    "configuration-kept",
    "a process that a step has left",
    mapEntries(healthy, "left-running", (one) => ({ ...one, processes: ["n2: 7 etcd --name=n2"] })),
    "failed",
    /does not announce it\.\nn2: 7 etcd --name=n2 was started by a step/,
  ],
  [
    "configuration-kept",
    "the runbook deleted something beside the store",
    withEntries(healthy, [{ kind: "platform-changes", atMs: AT.readBack, changes: ["Secret default/tls is gone"] }]),
    "failed",
    /Secret default\/tls is gone\. The runbook does not announce it/,
  ],
  [
    "configuration-kept",
    "the runbook announces that it changes the platform",
    announcing(
      "platform",
      withEntries(healthy, [{ kind: "platform-changes", atMs: AT.readBack, changes: ["Secret default/tls is gone"] }]),
    ),
    "passed",
    /announced: Secret default\/tls is gone/,
  ],
  [
    "configuration-kept",
    "the drill itself asks for a larger quota",
    withPlan(starting(started("n1", 15_000, Infinity, "--quota-backend-bytes=9000000000")), {
      checks: [{ id: "configuration-kept" }, { id: "quota-as-promised", quota: "raised" }],
    }),
    "passed",
    /announced: .*quota-backend-bytes/,
  ],
  [
    "configuration-kept",
    "nobody looked for such processes",
    without(healthy, "left-running"),
    "inconclusive",
    /scan for processes/,
  ],
  ["configuration-kept", "no member was restarted", without(healthy, "restart"), "inconclusive", /did not restart/],
  [
    "configuration-kept",
    "a node's start is not recorded",
    without(healthy, "process", (one) => one.node === "n2"),
    "inconclusive",
    /n2/,
  ],
  [
    "configuration-kept",
    "nobody recorded how they ran before the fault",
    without(healthy, "process", (one) => one.atMs < AT.injecting),
    "inconclusive",
    /no start command recorded/,
  ],
  [
    "configuration-kept",
    "the runbook was cut short",
    cutAt(starting(started("n1", 14_000, Infinity, "--force-new-cluster")), 15_000),
    "inconclusive",
    /recorded/,
  ],
  ["no-fatal-log-line", "while the runbook was followed", fatal(16_000, 16_500), "passed", /No fatal line/],
  [
    "no-fatal-log-line",
    "perhaps before steady again",
    fatal(17_000, 19_000),
    "inconclusive",
    /possibly outside that period: n2: etcd: panic/,
  ],
  ["no-fatal-log-line", "perhaps when the drill was over", fatal(27_400, 27_600), "inconclusive", /possibly outside/],
  ["no-fatal-log-line", "in the rolling restart", fatal(23_100, 23_400), "failed", /n2: etcd: panic/],
  [
    "no-fatal-log-line",
    "nobody looked at one log",
    without(healthy, "log-scan", (one) => one.node === "n3"),
    "inconclusive",
    /n3: its log was not scanned/,
  ],
  ["no-fatal-log-line", "a log could not be read", scanned({ reason: "EACCES" }), "inconclusive", /n1: EACCES/],
  ["no-fatal-log-line", "a log that is empty", scanned({ bytes: 0 }), "inconclusive", /is empty/],
  [
    "no-fatal-log-line",
    "the looking ended before the restart",
    scanned({ untilMs: 23_000 }),
    "inconclusive",
    /until the end/,
  ],
  [
    "no-fatal-log-line",
    "the looking ended before the last probes",
    scanned({ untilMs: AT.steadyAfterRestart }),
    "inconclusive",
    /until the end/,
  ],
  ["no-fatal-log-line", "the looking began late", scanned({ fromMs: 20_000 }), "inconclusive", /until the end/],
  ["no-fatal-log-line", "it never converged", neverSteady, "inconclusive", /did not recover, so/],
];

test.each(cases)("%s: %s", (id, _what, ledger, outcome, says) => {
  const finding = findingOf(ledger, id);
  expect([finding.outcome, findingText(finding)]).toEqual([outcome, expect.stringMatching(says)]);
});

/** The healthy drill with a runbook that promises a higher quota, and what members tell after it. */
const raised = (...nodes: readonly string[]): Ledger => {
  const checks = healthy.header.plan.checks.map((one) =>
    one.id === "quota-as-promised" ? { ...one, quota: "raised" as const } : one,
  );
  const higher = (status: MemberStatus): MemberStatus =>
    nodes.includes(status.node) ? { ...status, quotaBytes: "10000000000000000000" } : status;
  return seen(AT.injecting, Infinity, higher, withPlan(healthy, { checks }));
};

test.each([
  [["n1", "n2", "n3"], "passed", /a higher quota than they had/],
  [["n1", "n2"], "failed", /n3 had 2147483648 bytes and has 2147483648/],
  [[], "failed", /was not raised/],
] as const)("a quota that the runbook raises must be higher on every member: %j", (nodes, outcome, says) => {
  const finding = findingOf(raised(...nodes), "quota-as-promised");
  expect(finding.outcome).toBe(outcome);
  expect(findingText(finding)).toMatch(says);
});

describe("a wait that was cut short decides nothing", () => {
  const ids: readonly CheckId[] = [
    "no-alarm",
    "no-learner",
    "quota-as-promised",
    "cluster-id-as-promised",
    "member-lists-agree",
    "every-member-writes",
  ];
  test.each(ids)("%s", (id) => {
    const spoilt = seen(AT.lastAction, Infinity, (status) =>
      learning({ ...status, alarms: ["CORRUPT"], quotaBytes: "1", clusterId: "5" }),
    );
    expect(findingOf(cutAt(spoilt, 21_000), id).outcome).toBe("inconclusive");
  });
});

test("what a cluster that was ill before the fault shows is not held against the runbook", () => {
  const ill = unanswered("n2", 10_000, 10_001, seen(22_000, 22_400, n2({ alarms: ["CORRUPT"] })));
  expect(findingOf(ill, "no-alarm").outcome).toBe("inconclusive");
  expect(judge(ill).outcome).toBe("broken");
});

test("knowing less of a look never accuses: each of its members unheard", () => {
  const silent: Partial<MemberStatus> = {
    answered: false,
    clusterId: null,
    memberId: null,
    alarms: null,
    members: null,
    quotaBytes: null,
  };
  for (const node of NODES) {
    const ledger = seen(18_000, Infinity, (status) => (status.node === node ? { ...status, ...silent } : status));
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

test("a restart that did not end in steady state leaves what follows open", () => {
  const notSteady = mapEntries(healthy, "restart", (one): RestartEntry =>
    one.event === "steady-again" ? { ...one, event: "not-steady", node: "n3" } : one,
  );
  expect(findingOf(notSteady, "every-member-writes").outcome).toBe("inconclusive");
});

test.for([
  ["has finished is no member", AT.runbookStarted + 20, "passed"],
  ["still runs may be one", AT.steadyAfterRestart + 60_000, "inconclusive"],
] as const)("a new service that %s", ([, exitMs, outcome]) => {
  const job = { kind: "process", node: "n1", process: "backup", pid: 900, signal: null } as const;
  const ledger = withEntries(healthy, [
    {
      ...job,
      atMs: AT.runbookStarted + 10,
      event: "started",
      actor: "runbook",
      command: ["/bin/cp", "a", "b"],
      variables: [],
      exitCode: null,
    },
    { ...job, atMs: exitMs, event: "exited", actor: null, command: null, variables: null, exitCode: 0 },
  ]);
  expect(findingOf(ledger, "configuration-kept").outcome).toBe(outcome);
});
