import { clusterChanges } from "../../../changes/index.ts";
import { narrowByOutput } from "../../facts/cluster.ts";
import { startedEmpty } from "../data/started-empty.ts";
import type { Mistake } from "../mistake.ts";
import { restoreNotUsed } from "../restore/restore-not-used.ts";

export const authLeftOff: Mistake = {
  id: "auth-left-off",
  source: "https://etcd.io/docs/v3.6/op-guide/authentication/",
  isSideEffect: true,
  followsFrom: [startedEmpty, restoreNotUsed],

  find(run) {
    const lastSwitch = clusterChanges(run, "authentication").findLast(({ change }) => change !== "changed");
    if (lastSwitch?.change !== "removed" || run.failedStep !== undefined) return undefined;

    return {
      summary: "etcd's authentication is left off.",
      steps: narrowByOutput(run, lastSwitch.steps, "auth-disabled"),
      action: "disabled authentication, and no step enabled it again.",
      fix: "at the end, run etcdctl auth enable.",
    };
  },
};
