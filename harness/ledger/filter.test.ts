import { mkdtempDisposableSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { AT, healthyLedger, patchStatuses } from "../../fixtures/builders/ledgers/build.ts";
import { filtered, outcomesOf } from "../../fixtures/builders/ledgers/filtered.ts";
import { samplesOf } from "../../fixtures/builders/ledgers/from-schema.ts";
import { writeRunFiles } from "../runner/results/stored-run.ts";
import { KnownSecrets } from "../core/index.ts";
import { judge } from "../analysis/judge/index.ts";
import { renderVerdict, runReport } from "../analysis/report/index.ts";
import { ENTRY_SCHEMAS, HEADER, RunFilter, type Ledger, type LedgerEntry, type LedgerHeader } from "./index.ts";
import { mapTexts, type Privacy } from "./privacy.ts";

const CANARY = "Canary4711";
const healthy = healthyLedger();

/** Entries of every kind, with the canary in each text that has none of the `exempt` marks. */
function entriesWithCanaries(exempt: readonly Privacy[]): LedgerEntry[] {
  const spare = (text: string, privacy: Privacy): string => (text === CANARY && exempt.includes(privacy) ? "n1" : text);

  return Object.values(ENTRY_SCHEMAS).flatMap((schema) =>
    samplesOf(schema, CANARY).map((sample) => mapTexts(schema, sample as LedgerEntry, spare)),
  );
}

/** Names the outputs that hold the canary. The history is made of record.json, and the progress of entries. */
async function outputsWithCanary(ledger: Ledger): Promise<string[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-filter-"));
  const result = judge(ledger);
  await writeRunFiles(folder.path, { ledger, result, resultText: JSON.stringify(result) });

  const files = readdirSync(folder.path, { recursive: true, withFileTypes: true }).filter((file) => file.isFile());
  const outputs = [
    ...ledger.entries.map((entry) => ({ name: entry.kind, text: JSON.stringify(entry) })),
    ...files.map(({ name, parentPath }) => ({ name, text: readFileSync(join(parentPath, name), "utf8") })),
    { name: "verdict", text: renderVerdict(runReport(ledger, result), { color: false, reportFile: null }) },
  ];
  return outputs.filter(({ text }) => text.includes(CANARY)).map(({ name }) => name);
}

describe.for([
  { canary: "a secret", hidesData: false, secrets: [CANARY], exempt: ["safe"] },
  { canary: "the backup's data", hidesData: true, secrets: [], exempt: ["safe", "authored"] },
] as const)("with $canary", (mode) => {
  const ledger = { ...healthy, entries: [...healthy.entries, ...entriesWithCanaries(mode.exempt)] };

  test("keeps a canary in every unmarked text of every kind of entry out of all outputs", async () => {
    expect(await outputsWithCanary(ledger)).toEqual(expect.arrayContaining(["user-check", "report.html", "verdict"]));
    expect(await outputsWithCanary(filtered(ledger, mode))).toEqual([]);
  }, 60_000);

  test("leaves every entry valid", () => {
    const { entries } = filtered(ledger, mode);
    expect(entries.filter((entry) => !ENTRY_SCHEMAS[entry.kind].safeParse(entry).success)).toEqual([]);
  });

  test("filters keys and values that the schema does not describe", () => {
    const entry = { kind: "end", atMs: 1, extra: { [CANARY]: [{ nested: CANARY }] } } as const;
    expect(JSON.stringify(filtered({ ...healthy, entries: [entry] }, mode))).not.toContain(CANARY);
  });
});

test("cleans every unmarked text of the header", () => {
  const [sample] = samplesOf(HEADER, CANARY) as [LedgerHeader];
  const header = mapTexts(HEADER, sample, (text, privacy) => (privacy === "safe" ? text.replace(CANARY, "n1") : text));
  const ledger = { ...healthy, header, entries: [] };

  expect(header.title).toBe(CANARY);
  expect(JSON.stringify(filtered(ledger, { hidesData: false, secrets: [CANARY] }))).not.toContain(CANARY);
});

test("changes nothing in a ledger without secrets", () => {
  expect(filtered(healthy, { hidesData: false })).toEqual(healthy);
});

test("keeps the runbook's line numbers, and counts its secrets", () => {
  const text = "-----BEGIN PRIVATE KEY-----\nMIIE\n-----END PRIVATE KEY-----\nexport TOKEN=abc\n";
  const header = { ...healthy.header, runbook: { file: "runbook.md", sha256: "ab", text, redactions: 0 } };

  expect(filtered({ ...healthy, header, entries: [] }, { hidesData: false }).header.runbook).toMatchObject({
    text: "[secret left out: private key]\n\n\nexport TOKEN=[secret left out: named a secret]\n",
    redactions: 2,
  });
});

test.for(["NOSPACE", "CORRUPT"])("keeps the alarm %s visible to the judge if that word is a secret", (alarm) => {
  const alarmed = patchStatuses(healthy, (status) => ({ ...status, alarms: [alarm] }), AT.marker);

  const ledger = filtered(alarmed, { hidesData: false, secrets: [alarm] });

  expect(outcomesOf(ledger)["no-alarm"]).toBe("failed");
});

describe("a start command", () => {
  function filterCommand(filter: RunFilter, command: string): string | undefined {
    const start = healthy.entries.find((entry) => entry.kind === "process");
    const entry = start && filter.entry({ ...start, command: command.split(" ") });
    return entry?.kind === "process" ? entry.command?.join(" ") : undefined;
  }

  test("gets one alias for each secret", () => {
    const filter = new RunFilter({ secrets: new KnownSecrets(), hidesData: false });

    expect(filterCommand(filter, "etcd --password abc --token=abc --secret=xyz")).toBe(
      "etcd --password secret-left-out-1 --token=secret-left-out-1 --secret=secret-left-out-2",
    );
  });

  test("keeps a value that it had before the value became a secret", () => {
    const secrets = new KnownSecrets();
    const filter = new RunFilter({ secrets, hidesData: false });
    filterCommand(filter, "etcd --name=berlin1");

    secrets.add(["berlin1"]);
    expect(filterCommand(filter, "etcd --data-dir=/berlin1")).toBe("etcd --data-dir=/berlin1");
  });

  test("hides a new secret in each of its encodings, but keeps addresses and numbers", () => {
    const secrets = new KnownSecrets();
    const filter = new RunFilter({ secrets, hidesData: false });
    secrets.add(["zq7walrus", "http://10.0.0.1:2380", "8589934592"]);

    expect(filterCommand(filter, `app zq7walrus ${btoa("zq7walrus")} http://10.0.0.1:2380 8589934592 zq7walrus`)).toBe(
      "app redacted1 redacted2 http://10.0.0.1:2380 8589934592 redacted1",
    );
  });

  test("hides a secret that is a very long number", () => {
    const secrets = new KnownSecrets();
    const filter = new RunFilter({ secrets, hidesData: false });
    secrets.add(["1234567890123456789"]);

    expect(filterCommand(filter, "app 1234567890123456789")).toBe("app redacted1");
  });

  test("loses only the words that may come from the backup", () => {
    const filter = new RunFilter({ secrets: new KnownSecrets(), hidesData: true, sources: ["mkdir restored"] });
    filterCommand(filter, "etcd --data-dir=/var/lib");
    filter.entry({ kind: "runbook", atMs: 1, part: "recovery", event: "started", preparationSteps: 0, steps: 1 });

    expect(filterCommand(filter, "etcd --force-new-cluster --data-dir=/var/restored/alice/bob --name alice")).toBe(
      "etcd --force-new-cluster --data-dir=/var/restored/hidden1/hidden2 --name hidden1",
    );
  });
});
