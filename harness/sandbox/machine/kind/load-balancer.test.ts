import { expect, test } from "vitest";
import { parse } from "yaml";
import { withoutPanicMode } from "./load-balancer.ts";

test("turns off the panic mode of the API servers' cluster, and keeps its other settings", () => {
  const { resources } = parse(withoutPanicMode("resources:\n- name: api\n  load_assignment: { cluster_name: api }\n"));

  expect(resources).toEqual([
    {
      name: "api",
      load_assignment: { cluster_name: "api" },
      common_lb_config: { healthy_panic_threshold: { value: 0 } },
    },
  ]);
});

test("fails if kind has listed no API servers", () => {
  expect(() => withoutPanicMode("resources: []")).toThrow("no API servers");
});
