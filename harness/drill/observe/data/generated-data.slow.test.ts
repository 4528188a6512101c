import { expect, test } from "vitest";
import { verdictOf } from "../../../../fixtures/helpers/live/own-drill.ts";

const KEY = "drillbook/start/generated/00000";

test("fails if one generated key is lost and another has changed, also with authentication", async (context) => {
  const drill =
    'cluster: etcd({ auth: true, data: { gigabytes: 0.01 } }), fault: kill({ targets: "a-follower", temporary: null })';
  const verdict = await verdictOf(context, drill, {
    "runbook.md": `\`\`\`sh\nsystemctl start etcd\netcdctl del ${KEY}1234\netcdctl put ${KEY}2000 other\n\`\`\``,
    "runbook.plan.yaml": "runbook: runbook.md\nvariables: [ETCDCTL_*]\nsteps: [{ block: systemctl, on: failed }]",
  });

  expect(verdict).toMatch(/^FAILED/m);
  expect(verdict).toContain(`1 key is gone (${KEY}1234) and 1 key has changed (${KEY}2000)`);
});
