/** Which peer URLs a restore may give to the only member. */
import { expect, test } from "vitest";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import { mapEntries, withEntries } from "../../../../fixtures/builders/ledgers/build.ts";
import { findingOf } from "../../../../fixtures/builders/ledgers/planted.ts";
import { DEFAULT_PEER_URL } from "../../changes/index.ts";
import { entriesOf, type EntryOf, type Ledger } from "../../../ledger/index.ts";
import { judge } from "../judge.ts";

const SITE_ADDRESS = "192.0.2.11";
const SITE_URL = `https://${SITE_ADDRESS}:2380`;

/** A recorded restore with another peer URL, on a node that has not got its site's address. */
async function restoredAt(peerUrl: string, name = "default-peer-url-alone"): Promise<Ledger> {
  const recorded = await readRecording(name);
  const ledger = JSON.parse(JSON.stringify(recorded).replaceAll(DEFAULT_PEER_URL, peerUrl)) as Ledger;

  return mapEntries(ledger, "node", (entry) => (entry.node === "n1" ? { ...entry, siteAddress: SITE_ADDRESS } : entry));
}

test.for([
  [SITE_URL, "passed", 0],
  ["https://127.0.0.1:2380", "passed", 1],
  ["https://192.0.2.12:2380", "failed", 0],
  [`https://${SITE_ADDRESS}:2379`, "failed", 0],
] as const)("judges the only member at %s as %s", async ([peerUrl, outcome, noteCount]) => {
  const ledger = await restoredAt(peerUrl);

  expect(judge(ledger).outcome).toBe(outcome);
  expect(findingOf(ledger, "membership-as-promised").notes ?? []).toHaveLength(noteCount);
});

test("advises no restore if the member was on loopback before the fault", async () => {
  const recorded = await readRecording("default-peer-url-alone");
  const { peerUrl } = entriesOf(recorded, "node")[0] as EntryOf<"node">;
  const ledger = mapEntries(
    recorded,
    "cluster-probe",
    (probe) => JSON.parse(JSON.stringify(probe).replaceAll(peerUrl, DEFAULT_PEER_URL)) as typeof probe,
  );

  const { notes = [], outcome } = findingOf(ledger, "membership-as-promised");

  expect({ notes, outcome }).toEqual({ notes: [], outcome: "passed" });
});

test("fails a peer URL with the site's address after the node has moved", async () => {
  const ledger = await restoredAt(SITE_URL);
  const { address, atMs, clientUrl, node, peerUrl } = entriesOf(ledger, "node")[0] as EntryOf<"node">;
  const moved = withEntries(ledger, [{ kind: "node-moved", address, atMs, clientUrl, node, peerUrl }]);

  expect(findingOf(moved, "membership-as-promised").outcome).toBe("failed");
});

test("does not blame the runbook if several members list a site's address that no node has", async () => {
  const ledger = await restoredAt(SITE_URL, "default-peer-url");

  expect(findingOf(ledger, "converged")).toMatchObject({
    outcome: "inconclusive",
    excuse: expect.stringContaining(SITE_ADDRESS) as string,
  });
});
