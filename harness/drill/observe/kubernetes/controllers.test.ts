import { expect, test } from "vitest";
import type { ApiCall } from "./application.ts";
import { findIdleComponents } from "./controllers.ts";

/** An API whose leases have these ages in seconds, by name. */
function apiWith(ages: Readonly<Record<string, number>>): ApiCall {
  return async ({ path }) => {
    const age = ages[path.split("/").at(-1) ?? ""];
    if (age === undefined) return { status: 404, body: {} };

    return { status: 200, body: { spec: { renewTime: new Date(Date.now() - age * 1000).toISOString() } } };
  };
}

test.for([
  { ages: { "kube-scheduler": 1, n1: 9, former: 600 }, idle: [] },
  { ages: { "kube-scheduler": 60, n1: 9 }, idle: ["the scheduler"] },
  { ages: { "kube-scheduler": 1, n1: 55 }, idle: ["the kubelet on n1"] },
  { ages: {}, idle: ["the scheduler", "the kubelet on n1"] },
])("reports $idle as idle if the leases have the ages $ages", async ({ ages, idle }) => {
  const problems = await findIdleComponents(apiWith(ages), ["n1"], String);

  expect(problems).toEqual(idle.map((component) => `${component} does not renew its lease`));
});
