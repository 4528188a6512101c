import { expect, test } from "vitest";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import { judge } from "../../judge/index.ts";
import { applicationRowGroups } from "./application.ts";

test("does not show the data as present while no read is answered", async () => {
  const ledger = await readRecording("kubeadm-postgres.volume-lost.passed");
  const result = judge(ledger);
  const zeroMs = result.timeline.injectedAtMs ?? 0;
  const duringOutageMs = zeroMs + 4000;

  const [group] = applicationRowGroups(ledger, result, { fromMs: 0, zeroMs, toMs: zeroMs + 20_000 });

  const { bars = [] } = group?.rows.find(({ label }) => label === "data") ?? {};
  const shown = bars.filter(({ fromMs, toMs }) => fromMs <= duringOutageMs && duringOutageMs <= toMs);
  expect(shown.map(({ tone }) => tone)).toEqual(["none"]);
});
