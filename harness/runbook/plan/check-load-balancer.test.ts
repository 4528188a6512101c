import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { resolvePlan, type Plan } from "../index.ts";
import { LOAD_BALANCER } from "./values.ts";

const MEMBERS = ["cp-a", "cp-b", "cp-c"];

function planFor(host: string, answers: object = {}, hasLoadBalancer = true): Plan {
  const text = ["```sh", `kubeadm join ${host}:6443`, "```"].join("\n");
  const source = sourceOf(text, { ...answers, steps: [{ block: "join", on: "cp-b" }] });
  return resolvePlan(source, {
    nodes: MEMBERS,
    members: MEMBERS,
    roles: { preparation: [], recovery: [] },
    hasLoadBalancer,
  });
}

test.each([
  ["k8s.example.org", { machines: { "k8s.example.org": LOAD_BALANCER } }],
  ["10.0.0.9", { machines: { "10.0.0.9": LOAD_BALANCER } }],
  ["<vip>", { values: { "<vip>": "$LOAD_BALANCER_ADDRESS" } }],
])("maps %s to the load balancer if the drill has one", (host, answers) => {
  const plannedCommands = [{ command: "kubeadm join {{LOAD_BALANCER_ADDRESS}}:6443" }];

  expect(planFor(host, answers)).toMatchObject({ plannedCommands, questions: [] });
  expect(planFor(host, answers, false).questions).toMatchObject([{ rule: "no-load-balancer", topic: "mistake" }]);
});

test.each([
  ["k8s.example.org", {}, LOAD_BALANCER],
  ["k8s.example.org", { machines: { "k8s.example.org": "?" } }, LOAD_BALANCER],
  ["<vip>", { values: { "<vip>": "?" } }, "$LOAD_BALANCER_ADDRESS"],
])("suggests the load balancer for %s with %j", (subject, answers, answer) => {
  expect(planFor(subject, answers).questions).toMatchObject([{ subject, fix: expect.stringContaining(answer) }]);
});

test.each(["cp-a", "localhost", "127.0.0.1", "$(hostname)"])("does not ask about the API at %s", (host) => {
  expect(planFor(host).questions).toEqual([]);
});
