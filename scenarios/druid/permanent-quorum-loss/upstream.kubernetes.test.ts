// @images kind-images@1.34 quay.io/openshift/origin-etcd:4.20
import { join } from "node:path";
import { expect, test } from "vitest";
import { drillVendorPage } from "../../../fixtures/helpers/live/vendor-page.ts";

/** The exit code of timeout(1). */
const TIMED_OUT = 124;

test("waits in vain for the first member when it follows etcd-druid's own text", async (context) => {
  const { outcome, runbook } = await drillVendorPage(context, {
    drill: "druid-permanent-quorum-loss.first-member-survives",
    plan: join(import.meta.dirname, "upstream.plan.yaml"),
    localCopy: "markdown/druid.md",
  });

  expect(outcome).toBe("failed");
  expect(runbook?.steps).toContainEqual(expect.objectContaining({ id: "await-first-member", exitCode: TIMED_OUT }));
});
