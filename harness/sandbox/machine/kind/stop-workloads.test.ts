import { expect, test } from "vitest";
import { ShutdownError } from "../reboot-errors.ts";
import { stopWorkloads, type RunOnNode } from "./stop-workloads.ts";

const CONTAINERS = [{ id: "app", labels: { "io.kubernetes.pod.namespace": "shop" }, annotations: {} }];

/** A node with one pod, on which every command with the given word fails. */
function nodeThatFails(word: string): RunOnNode {
  return async (command) => {
    if (command.includes(word)) throw new Error("no answer");
    return JSON.stringify({ containers: CONTAINERS });
  };
}

test.for(["kubelet", "ps", "app"])("does not blame the cluster if its own command with %s fails", async (word) => {
  await expect(stopWorkloads(nodeThatFails(word))).rejects.toThrow(ShutdownError);
});
