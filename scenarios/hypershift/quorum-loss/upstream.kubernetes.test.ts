// @images kind-images@1.34 quay.io/openshift/origin-etcd:4.20
import { join } from "node:path";
import { expect, test } from "vitest";
import { drillVendorPage } from "../../../fixtures/helpers/live/vendor-page.ts";

test("loses writes when it follows HyperShift's own text to the end", async (context) => {
  const { findings, outcome, stop } = await drillVendorPage(context, {
    drill: "hypershift-quorum-loss.live-member",
    plan: join(import.meta.dirname, "upstream.plan.yaml"),
    localCopy: "markdown/hypershift.md",
  });
  const failedChecks = findings.filter((finding) => finding.outcome === "failed").map(({ checkId }) => checkId);

  expect(outcome).toBe("failed");
  expect(stop).toBeUndefined();
  expect(failedChecks).toEqual(expect.arrayContaining(["acknowledged-writes-kept", "revision-monotonic"]));
});
