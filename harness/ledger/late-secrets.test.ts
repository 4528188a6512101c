import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { valueFinder } from "../core/index.ts";
import type { LedgerEntry } from "./entries.ts";
import { redactLedger } from "./late-secrets.ts";

const printing = (line: string): LedgerEntry => ({ kind: "load-ended", atMs: 1, exitCode: 0, stderrTail: line });
const running = (command: string): LedgerEntry => ({ kind: "left-running", atMs: 1, processes: [command] });
const textOf = (...entries: LedgerEntry[]): string =>
  [{}, ...entries].map((line) => `${JSON.stringify(line)}\n`).join("");

async function redactFile(text: string, value: string): ReturnType<typeof redactLedger> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-late-secrets-"));
  const path = join(folder.path, "ledger.ndjson");
  writeFileSync(path, text);

  return await redactLedger(path, valueFinder([value]));
}

test.for([
  { value: "10.0.0.1", exposingKinds: [] },
  { value: "https://db1:2380", exposingKinds: [] },
  { value: "/srv/etcd", exposingKinds: [] },
  { value: "8589934592", exposingKinds: ["left-running"] },
])("hides $value in earlier output, but keeps it in a compared text", async ({ exposingKinds, value }) => {
  const redacted = await redactFile(textOf(printing(value), running(`app ${value}`)), value);

  const text = textOf(printing("[secret left out: value of a variable]"), running(`app ${value}`));
  expect(redacted).toEqual({ text, exposingKinds });
});

test("gives a value one alias in all compared texts that had it before it became a secret", async () => {
  const redacted = await redactFile(textOf(running("app zq7walrus"), running("cat /srv/zq7walrus")), "zq7walrus");

  expect(redacted).toEqual({ text: textOf(running("app masked1"), running("cat /srv/masked1")), exposingKinds: [] });
});

test("changes nothing in a ledger without the value", async () => {
  expect(await redactFile(textOf(printing("ok")), "zq7walrus")).toEqual({ text: undefined, exposingKinds: [] });
});
