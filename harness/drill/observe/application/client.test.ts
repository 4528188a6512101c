import { expect, test } from "vitest";
import { memoryLedger } from "../../../../fixtures/fakes/in-memory/ledger.ts";
import { entriesOf, withEntries, withSpec } from "../../../../fixtures/builders/ledgers/build.ts";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import { applicationHistoryOf, lossIn, lostSpanMs } from "../../../analysis/measure/index.ts";
import type { RunContext } from "../../../core/index.ts";
import type { EntryOf } from "../../../ledger/index.ts";
import { ApplicationClient } from "./client.ts";
import type { ApplicationProcess } from "./process.ts";

const RESTORED = await readRecording("kubeadm-postgres.volume-lost.passed");
const READ = entriesOf(RESTORED, "application-read").find(
  ({ pass }) => pass === "after-convergence",
) as EntryOf<"application-read">;

test.for([
  { ownWorkMs: 1000, isAllowed: false },
  { ownWorkMs: 4000, isAllowed: true },
])(
  "agrees with the judge on a loss 2 s beyond the RPO, after $ownWorkMs ms of own work",
  ({ isAllowed, ownWorkMs }) => {
    const history = applicationHistoryOf(RESTORED.entries, RESTORED.header.spec);
    const rpoMs = lostSpanMs(lossIn(READ, history)?.later ?? [], history) - 2000;
    const ownWork = { kind: "inspection", fromMs: history.faultAtMs - ownWorkMs, atMs: history.faultAtMs } as const;
    const { entries, header } = withSpec(withEntries(RESTORED, [ownWork]), { objectives: { rtoMs: 600_000, rpoMs } });

    const ledger = memoryLedger();
    using client = new ApplicationClient(
      { ledger, run: {} as RunContext, spec: header.spec },
      {} as ApplicationProcess,
    );
    for (const entry of entries) ledger.record(entry);

    expect(client.lossIn(READ)).toEqual(lossIn(READ, applicationHistoryOf(entries, header.spec)));
    expect(client.lossIn(READ)?.isAllowed).toBe(isAllowed);
  },
);
