import { expect, test, vi } from "vitest";
import { drills } from "../vitest.ts";

test.for(["20.19.0", "24.3.0"])("asks for a newer Node when Vitest runs on %s", (node) => {
  using _versions = vi.spyOn(process, "versions", "get").mockReturnValue({ ...process.versions, node });

  expect(() => drills()).toThrow(`needs Node 24.4.0 or later, but Vitest is running on Node ${node}`);
});
