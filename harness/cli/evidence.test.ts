import { hash } from "node:crypto";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { skipWithoutMachines } from "../../fixtures/live/hosts.ts";
import { setUpCommandLine } from "../../fixtures/workers/command-line.ts";
import { statementOf, type Manifest } from "../history/index.ts";
import { verify } from "./evidence.ts";

const { drillbook, reportDir, terminal } = setUpCommandLine(["passes", "fails"]);

/** Written by release 0.1.0. Never convert it: every later release must check it as it is. */
const ORIGINAL = join(import.meta.dirname, "../../fixtures/evidence/0.1.0");
/** The same run, converted to the current ledger format and collected again. */
const ARCHIVED = join(import.meta.dirname, "../../fixtures/evidence/converted");
const [RUN = ""] = readdirSync(ARCHIVED).sort();

const at = (file: string): string => join(terminal().cwd, "evidence", file);
const edit = (file: string, from: string | RegExp, to: string): void =>
  writeFileSync(at(file), readFileSync(at(file), "utf8").replace(from, to));
const readManifest = (): Manifest => JSON.parse(readFileSync(at("manifest.json"), "utf8")) as Manifest;

/** What a forger can do without the signing key. */
function reseal(): void {
  const manifest = readManifest();
  for (const file of Object.keys(manifest.files)) manifest.files[file] = hash("sha256", readFileSync(at(file)));
  writeFileSync(at("manifest.json"), JSON.stringify(manifest));
  writeFileSync(at("statement.json"), JSON.stringify(statementOf(manifest, hash("sha256", JSON.stringify(manifest)))));
}

test("a failed run is in the evidence, and deleting it leaves a trace", async (context) => {
  await skipWithoutMachines(context);
  await drillbook("run", "passes", "fails");
  expect([await drillbook("history"), await drillbook("history")]).toEqual([0, 0]);
  expect(terminal().err()).toMatch(/Added 2 of 2 runs[^]*Added 0 of 2 runs/);
  expect([await drillbook("evidence"), await drillbook("verify"), await drillbook("evidence")]).toEqual([0, 0, 2]);
  expect(readFileSync(at("statement.json"), "utf8")).toContain('"result": "FAILED"');

  for (const folder of [at(""), reportDir("-fails-")]) rmSync(folder, { recursive: true });
  expect([await drillbook("evidence", "--to", "2020-01-01"), existsSync(at(""))]).toEqual([2, false]);
  expect(await drillbook("evidence", "--from", "2026-02-30")).toBe(2);
  expect(await drillbook("evidence", "--from", "2026-01-01")).toBe(0);
  expect(readManifest().missing).toEqual([{ runId: expect.stringContaining("-fails-"), outcome: "failed" }]);
  expect(readFileSync(at("statement.json"), "utf8")).toContain('"result": "FAILED"');
});

test("evidence in an older ledger format is not taken for a forgery", async () => {
  expect(await drillbook("verify", ORIGINAL)).toBe(4);
  expect(terminal().out()).toMatch(/Every digest fits.*\n.*needs Drillbook 0\.1\.0/);
});

test("archived evidence is verified by this release", async () => {
  expect(await drillbook("verify", ARCHIVED)).toBe(0);
});

test("a release that cannot read the ledger checks the digests, and says what it did not do", async () => {
  cpSync(ARCHIVED, at(""), { recursive: true });
  const file = at(`${RUN}/ledger.ndjson.gz`);
  const older = String(gunzipSync(readFileSync(file))).replace(/"schemaVersion":\d+/, '"schemaVersion":0');
  writeFileSync(file, gzipSync(older));
  edit(`${RUN}/result.json`, /(?<="ledgerSha256": ")\w+/, hash("sha256", older));
  expect(await verify("evidence", terminal(), "9.0.0")).toBe(1);
  reseal();
  expect(await verify("evidence", terminal(), "9.0.0")).toBe(4);
  expect(terminal().out()).toMatch(/0 of 1 verdicts were reproduced.*\n.*needs Drillbook 0\.3\.0/);
});

test.for<[string, boolean, () => void]>([
  ["runbook.md was changed", false, () => edit(`${RUN}/runbook.md`, "#", "")],
  ["result.json is missing", false, () => rmSync(at(`${RUN}/result.json`))],
  ["ledger.ndjson is not in the manifest", false, () => writeFileSync(at(`${RUN}/ledger.ndjson`), "")],
  ["statement.json does not describe", false, () => edit("manifest.json", "2026", "2025")],
  ["summary.md is not in the manifest", false, () => writeFileSync(at("summary.md"), "All passed")],
  ["outside the manifest's period", true, () => edit("manifest.json", '"to": "2026', '"to": "2020')],
  ["other figures than", true, () => edit(`${RUN}/result.json`, '"skipped"', '"passed"')],
  ["not the runbook that was followed", true, () => edit(`${RUN}/runbook.md`, "#", "")],
  ["the manifest says failed", true, () => edit("manifest.json", '"passed"', '"failed"')],
  ["the manifest differs", true, () => edit("manifest.json", /"measured": [\d.]+/, '"measured": 1')],
  ["gives other figures", true, () => edit(`${RUN}/result.json`, /"high": [\d.]+/, '"high": 1')],
])("verify finds: %s", async ([finding, isResealed, tamper]) => {
  cpSync(ARCHIVED, at(""), { recursive: true });
  tamper();
  if (isResealed) reseal();
  expect(await verify("evidence", terminal(), "0.3.0")).toBe(1);
  expect(terminal().out()).toContain(finding);
});
