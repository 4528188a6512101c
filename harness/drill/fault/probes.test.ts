import { expect, test } from "vitest";
import type { ProbeContext } from "./fault.ts";
import { onEveryNode } from "./probes.ts";

test.each([
  ["after", false],
  ["recovered", true],
] as const)("combines two nodes of which one shows the symptom (%s: %s)", async (when, seen) => {
  const probe = onEveryNode(async ({ name }) => Promise.resolve(name === "n2"));
  const targets = { nodes: [{ name: "n1" }, { name: "n2" }] } as unknown as Parameters<typeof probe>[0];
  const context = { when, run: { hostNames: new Map([["n2", "etcd-b"]]) } } as unknown as ProbeContext;

  expect(await probe(targets, context)).toEqual({ seen, detail: "n1: absent, etcd-b: present" });
});
