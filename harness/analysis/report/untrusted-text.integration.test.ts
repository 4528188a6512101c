/**
 * Tests that every report format escapes untrusted text. The fields are not listed by hand: the test covers each one in
 * which the ledger's schema accepts such text.
 */
import type { Element, Nodes } from "hast";
import { fromHtml } from "hast-util-from-html";
import { fromMarkdown } from "mdast-util-from-markdown";
import { XMLParser, XMLValidator } from "fast-xml-parser";
import { expect, test } from "vitest";
import { mapEntries, healthyLedger, RUNBOOK_RECORD } from "../../../fixtures/builders/ledgers/build.ts";
import { HOSTILE_STRINGS } from "../../../fixtures/builders/reports/hostile.ts";
import { judge, lostKeysText } from "../judge/index.ts";
import type { Ledger, LedgerEntry } from "../../ledger/index.ts";
import { HEADER } from "../../ledger/header.ts";
import { parseEntry } from "../../ledger/reader.ts";
import { renderJunit } from "./junit.ts";
import { runReport } from "./run-report.ts";
import { renderSummary } from "./summary.ts";
import { renderVerdict } from "./verdict.ts";
import { renderHtml } from "./write.ts";

/** Every kind of entry, with findings that quote what they found: keys are missing on a member, and things are left behind. */
const LEDGER: Ledger = ((): Ledger => {
  const onN2 = mapEntries(healthyLedger(), "read-back", (entry) =>
    entry.node === "n2" ? { ...entry, items: [] } : entry,
  );
  const short = mapEntries(onN2, "read-back-end", (entry) => (entry.node === "n2" ? { ...entry, keys: 0 } : entry));

  // A start command that is no program's own stands in a finding, whatever is put before its words.
  const healthy = mapEntries(short, "process", (entry) =>
    entry.command === null ? entry : { ...entry, command: ["/bin/sh", ...entry.command] },
  );
  const runError: LedgerEntry = { kind: "run-error", atMs: 1, outcome: "broken", phase: "fault", message: "m" };
  const residue = { processes: ["p"], folders: ["f"] };
  const entries = healthy.entries.map((entry) => (entry.kind === "residue" ? { ...entry, ...residue } : entry));
  const atMs = entries.at(-1)?.atMs ?? 0;
  const fatal: LedgerEntry = { kind: "log-line", atMs, notBeforeMs: atMs, node: "n2", process: "etcd", line: "panic" };
  const lines = [{ fromMs: 0, toMs: atMs, level: "error", text: "logged" } as const];
  const excerpt: LedgerEntry = { kind: "log-excerpt", atMs, node: "n2", service: "etcd", isComplete: true, lines };
  return { ...healthy, entries: [fatal, excerpt, ...entries, runError] };
})();

/** The runbook is Markdown and shown as such: it has a test of its own. */
const RUNBOOK = "header.runbook.text";

/**
 * The same value with `text` before every string on one of the paths, so that what was one name stays one, and what were
 * two stay two. A path names fields, not places in lists.
 */
function planted<T>(value: T, paths: ReadonlySet<string>, text: string, path: string): T {
  if (typeof value === "string") return (paths.has(path) ? text + value : value) as T;
  if (Array.isArray(value)) return value.map((inner: unknown) => planted(inner, paths, text, `${path}[]`)) as T;
  if (typeof value !== "object" || value === null) return value;

  const fields = Object.entries(value).map(([name, inner]) => [name, planted(inner, paths, text, `${path}.${name}`)]);
  return Object.fromEntries(fields) as T;
}

function stringPaths(value: unknown, path: string): readonly string[] {
  if (typeof value === "string") return [path];
  if (Array.isArray(value)) return value.flatMap((inner) => stringPaths(inner, `${path}[]`));
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([name, inner]) => stringPaths(inner, `${path}.${name}`));
}

/** The fields in which the schema accepts any text. */
const OUTSIDE: ReadonlySet<string> = new Set(
  [LEDGER.header, ...LEDGER.entries].flatMap((line) =>
    [...new Set(stringPaths(line, line.kind))].filter((path) =>
      accepted(planted(line, new Set([path]), "x <y>", line.kind)),
    ),
  ),
);

function accepted(line: unknown): boolean {
  return HEADER.safeParse(line).success || typeof parseEntry(line) !== "string";
}

function spoiled(text: string): Ledger {
  const paths = new Set([...OUTSIDE].filter((path) => path !== RUNBOOK));
  return {
    ...LEDGER,
    header: planted(LEDGER.header, paths, text, "header"),
    entries: LEDGER.entries.map((entry) => planted(entry, paths, text, entry.kind)),
  };
}

type Outputs = Readonly<Record<"html" | "junit" | "summary" | "terminal" | "lostKeys", string>>;

/** Everything that is written or shown of a ledger. */
async function outputs(ledger: Ledger): Promise<Outputs> {
  const result = judge(ledger);
  const report = runReport(ledger, result);
  return {
    html: await renderHtml(ledger, result),
    junit: renderJunit(report),
    summary: renderSummary(report),
    terminal: renderVerdict(report, { color: false, reportFile: "reports/run/report.html" }),
    lostKeys: lostKeysText(ledger),
  };
}

function tags(node: Nodes): readonly Element[] {
  const below = "children" in node ? node.children.flatMap(tags) : [];
  return node.type === "element" ? [node, ...below] : below;
}

const shapeOfHtml = (html: string): readonly string[] =>
  tags(fromHtml(html)).map(({ tagName, properties }) => `${tagName} ${Object.keys(properties).toSorted().join()}`);

function shapeOfMarkdown(text: string): readonly string[] {
  const shape = (
    node: ReturnType<typeof fromMarkdown> | { readonly type: string; readonly children?: readonly unknown[] },
  ): readonly string[] => [
    node.type,
    ...("children" in node ? (node.children ?? []) : []).flatMap((child) => shape(child as { readonly type: string })),
  ];
  return shape(fromMarkdown(text));
}

function shapeOfXml(xml: string): unknown {
  expect(XMLValidator.validate(xml)).toBe(true);
  const names = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(names);
    if (typeof value !== "object" || value === null) return "text";
    return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, names(inner)]));
  };
  return names(new XMLParser({ ignoreAttributes: false }).parse(xml));
}

/** Per line. A bar that is escaped, or in indented code, starts no cell. */
const cells = (markdown: string): readonly number[] =>
  markdown.split(/\r\n|\r|\n/).map((line) => line.replace(/^ {4}.*|\\./g, "").split("|").length);

test("finds the ledger's fields that accept untrusted text", () => {
  for (const path of [
    "header.runbook.file",
    RUNBOOK,
    "header.environment.programs[].version",
    "operation.key",
    "operation.reason",
    "process.command[]",
    "node.clientUrl",
    "cluster-probe.statuses[].members[].name",
    "step.outputTail",
    "log-line.line",
    "log-excerpt.lines[].text",
    "witness.detail",
    "read-back.items[].key",
    "residue.processes[]",
    "run-error.message",
  ]) {
    expect([...OUTSIDE]).toContain(path);
  }

  expect(OUTSIDE.size).toBeGreaterThan(60);
  // The fields on which the judge branches are enums.
  for (const path of [
    "operation.outcome",
    "step.status",
    "operation.revision",
    "run-error.outcome",
    "header.startedAt",
  ]) {
    expect([...OUTSIDE]).not.toContain(path);
  }
});

/** What hostile text may not change. */
const shapesOf = ({ html, junit, summary, terminal, lostKeys }: Outputs): object => ({
  html: shapeOfHtml(html),
  junit: shapeOfXml(junit),
  summary: shapeOfMarkdown(summary),
  cells: cells(summary),
  lines: [terminal, lostKeys].map((text) => text.split(/\r\n|\r|\n/).length),
});

const plain = await outputs(spoiled("x"));
const shapes = shapesOf(plain);

test("shows untrusted text in every output", () => {
  expect(plain.lostKeys.length).toBeGreaterThan(100);
  expect(plain.summary).toContain("failed");
  for (const text of [plain.html, plain.junit, plain.summary, plain.terminal]) expect(text).toContain("exited: xpanic");
});

test.each(HOSTILE_STRINGS)("keeps the structure of every output with %j in each untrusted field", async (text) => {
  const seen = await outputs(spoiled(text));
  expect(shapesOf(seen)).toEqual(shapes);
  for (const [name, shown] of Object.entries(seen)) {
    // No terminal controls or bidirectional overrides. JUnit's attributes encode newlines as references.
    const at = shown.search(/[^\P{C}\n\r\t]|[\p{Zl}\p{Zp}]/u);
    expect(at, `${name}: ${JSON.stringify(shown.slice(Math.max(0, at - 60), at + 1))}`).toBe(-1);
  }
});

const result = judge(LEDGER);

test.each(HOSTILE_STRINGS)("runs and fetches nothing when the runbook is %j", async (text) => {
  const runbook = { ...RUNBOOK_RECORD, text };
  const html = await renderHtml({ ...LEDGER, header: { ...LEDGER.header, runbook } }, result);
  const all = tags(fromHtml(html));
  const running = new Set(["script", "img", "iframe", "object", "embed", "link", "base", "form", "evil"]);
  // These are the page's own: the log's filters, and their script.
  expect(all.map(({ tagName }) => tagName).filter((name) => running.has(name))).toEqual(["form", "script"]);

  const properties = all.flatMap((element) => Object.entries(element.properties));
  expect(properties.filter(([name]) => /^(on|src)/i.test(name))).toEqual([]);
  const links = properties.flatMap(([name, value]) => (name === "href" ? [String(value)] : []));
  expect(links.filter((link) => !/^(https?:|mailto:|#)/.test(link))).toEqual([]);
});
