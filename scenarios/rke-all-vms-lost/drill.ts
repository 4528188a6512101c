/** All VMs of an RKE cluster are deleted. One host is restored from backup, and the others join it. */
import { defineDrill, type Drill, type DrillDefinition } from "../../harness/drill/index.ts";
import { backedUpAndNew, type RkeOptions } from "../../harness/cluster/index.ts";
import { RANCHEROS_PREFIX, rkeHosts } from "../rke-hosts.ts";
import { ALL_MACHINES_LOST } from "../shared.ts";

const CHOICES = {
  /** Where RKE keeps its folders: on most systems, or on RancherOS. */
  folders: ["usual", "rancheros"],
  /** Which script forces a new cluster: one that checks its result, or an older one that only sleeps. */
  script: ["looks", "sleeps"],
  /** The etcd image name: the current one, or the former one that the older script expects. */
  image: ["today", "former"],
} as const satisfies Drill["choices"];

type Reading = { readonly [Choice in keyof typeof CHOICES]: (typeof CHOICES)[Choice][number] };

const USUAL: Reading = { folders: "usual", script: "looks", image: "today" };

interface Case extends Pick<DrillDefinition, "case" | "expected" | "proves"> {
  readonly account: RkeOptions["account"];
  readonly reading: Reading;
}

const CLAIM =
  "that the folders of one host and the saved run commands of its containers, in their order, make a host from which the cluster grows again with all that the copied database held";

const CASES: readonly Case[] = [
  { case: "keys", account: "keys", reading: USUAL, proves: CLAIM },
  { case: "objects", account: "objects", reading: USUAL, proves: CLAIM },
  {
    case: "rancheros",
    account: "keys",
    reading: { ...USUAL, folders: "rancheros" },
    proves: "that the runbook rebuilds the cluster from one host where RKE keeps its folders below /opt/rke, too",
  },
  {
    case: "script-sleeps",
    account: "keys",
    reading: { ...USUAL, script: "sleeps", image: "former" },
    proves:
      "that the runbook rebuilds the cluster from one host by the older script, too, which sleeps for fixed times, as long as the image has the name that it knows",
  },
  {
    case: "script-sleeps-image-renamed",
    account: "keys",
    reading: { ...USUAL, script: "sleeps" },
    proves:
      "that the older script leaves no member at all and says that it made one where the image has another name than it knows, and that the runbook stops at its check of the members",
    expected: {
      kind: "failed",
      findings: ["every-step-ran", "converged", "every-member-writes"],
      stopsAt: ["check-list"],
      because:
        "the older script finds no image of the name that it knows, has no command left to run, and goes on: etcd's container is stopped and renamed, and there is none in its place",
      story: "A script that knows the image by its name leaves no member, and says that it made one",
      corrected: { runbook: "runbook.md", reading: USUAL, proves: CLAIM },
    },
  },
];

export default CASES.map(({ account, reading, ...fields }) =>
  defineDrill({
    ...fields,
    title: "all virtual machines of an RKE cluster are deleted, and it is rebuilt from the backup of one host",
    cluster: rkeHosts({
      account,
      prefix: reading.folders === "rancheros" ? RANCHEROS_PREFIX : "",
      etcdImage: reading.image === "former" ? "rancher/coreos-etcd" : "rancher/mirrored-coreos-etcd",
    }),
    choices: CHOICES,
    reading,
    ...ALL_MACHINES_LOST,
    preparation: backedUpAndNew,
    recoveryPoint: { kind: "backup", step: "save-folders", description: "one host's backup from before the fault" },
    objectives: { rto: "5m", rpo: "1m" },
    membership: { voters: 3, clusterId: "kept", revisionMayGoBack: true },
  }),
);
