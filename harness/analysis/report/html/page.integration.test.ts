import { readFileSync } from "node:fs";
import fc from "fast-check";
import type { Element, Nodes } from "hast";
import { fromHtml } from "hast-util-from-html";
import { describe, expect, test } from "vitest";
import {
  AT,
  mapEntries,
  cutAt,
  healthyLedger,
  RUNBOOK_RECORD,
  without,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { filtered } from "../../../../fixtures/builders/ledgers/filtered.ts";
import { ledgerWithApplication } from "../../../../fixtures/builders/ledgers/with-application.ts";
import { ledgerWithLoad } from "../../../../fixtures/builders/ledgers/with-load.ts";
import { CHECKS, judge } from "../../judge/index.ts";
import type { Ledger, StepEntry } from "../../../ledger/index.ts";
import { sampleResult } from "../../../../fixtures/builders/reports/hand-made-result.ts";
import { HOSTILE_STRINGS, withHostileText } from "../../../../fixtures/builders/reports/hostile.ts";
import { renderPage } from "./page.ts";

const LEDGER = healthyLedger();
const OWN_SCRIPT = `<script type="module">${readFileSync(new URL("script.js", import.meta.url), "utf8")}</script>`;

/** Parses a page as a browser does, without the page's own script. */
function parsed(html: string): Nodes {
  return fromHtml(html.replace(OWN_SCRIPT, ""));
}

function elements(node: Nodes): readonly Element[] {
  const below = "children" in node ? node.children.flatMap(elements) : [];
  return node.type === "element" ? [node, ...below] : below;
}

function textOf(node: Nodes): string {
  if (node.type === "text") return node.value;
  if (node.type === "element" && node.tagName === "style") return "";

  const separator =
    node.type === "element" && ["td", "p", "li", "dd", "dt", "tr", "pre"].includes(node.tagName) ? "\n" : " ";
  return "children" in node ? node.children.map(textOf).join("") + separator : "";
}

function byId(html: string, id: string): string {
  const found = elements(parsed(html)).find((element) => element.properties["id"] === id);
  if (found === undefined) throw new Error(`no element with the id ${id}`);
  return textOf(found).replace(/\s+/g, " ");
}

function linksOf(html: string): readonly string[] {
  return elements(parsed(html)).flatMap(({ properties }) => properties["href"]?.toString() ?? []);
}

function outgoingLinks(html: string): readonly string[] {
  return linksOf(html).filter((link) => !link.startsWith("#"));
}

const HARMLESS = new Set(
  (
    "html head meta title style body main header footer section article h1 h2 h3 p span strong em code pre a br hr blockquote " +
    "ul ol li dl dt dd div table thead tbody tr th td details summary svg path h4 nav form label select option input output"
  ).split(" "),
);
const ACTIVE_ATTRIBUTE_PREFIXES = ["on", "src", "xlink", "action", "formaction", "background", "poster", "ping"];

function runsOrFetches(attribute: string): boolean {
  const name = attribute.toLowerCase();
  return name === "data" || ACTIVE_ATTRIBUTE_PREFIXES.some((prefix) => name.startsWith(prefix));
}

const PLACE = /^(left|width|flex-grow|background):[\w\d.%();:-]*$/;

/** Nothing that runs, and nothing that is fetched. */
function expectInert(html: string): void {
  const wrong: string[] = [];
  for (const { tagName, properties } of elements(parsed(html))) {
    if (!HARMLESS.has(tagName)) wrong.push(tagName);
    for (const [name, value] of Object.entries(properties)) {
      const text = String(value);
      const isBad =
        runsOrFetches(name) ||
        (name === "href" && !/^(https?:|mailto:|#)/.test(text)) ||
        (name === "style" && !PLACE.test(text));

      // In SVG an attribute such as `fill` may fetch; other attributes that say url( are only text.
      const fetches = !["ariaLabel", "dataNode", "value"].includes(name) && /url\((?!#)/.test(text);
      if (isBad || fetches) wrong.push(`${tagName} ${name}=${text}`);
    }
  }

  expect(wrong).toEqual([]);
}

test("renders a complete, reproducible page without other scripts or requests", () => {
  const html = renderPage(LEDGER, sampleResult());
  expectInert(html);
  const policy = elements(parsed(html)).find((element) => element.properties["httpEquiv"] !== undefined);
  expect(policy?.properties["content"]).toMatch(/^default-src 'none';/);
  expect(renderPage(LEDGER, sampleResult()) === html).toBe(true);

  const ids = elements(parsed(html)).flatMap((element) => element.properties["id"] ?? []);
  expect(new Set(ids).size).toBe(ids.length);
});

test("orders the sections and collapses those that passed", () => {
  const all = elements(parsed(renderPage(LEDGER, sampleResult())));
  const sections = all.filter(({ tagName }) => tagName === "section" || tagName === "header");
  expect(sections.map((element) => element.properties["id"])).toEqual([
    undefined,
    "timeline",
    "scope",
    "measurements",
    "steps",
    "logs",
    "findings",
    "runbook",
    "fault",
    "environment",
  ]);

  const expanded = sections.filter(({ children }) => (children[0] as Element).properties["open"] === true);
  expect(expanded.map((element) => element.properties["id"])).toEqual(["scope", "measurements"]);
});

test("shows the numbers of the result", () => {
  const whole = textOf(parsed(renderPage(LEDGER, sampleResult()))).replace(/\s+/g, " ");
  for (const part of ["8.0 to 8.6 s", "0 of 907 writes RPO", "211 refused; 123 had an unknown outcome"]) {
    expect(whole).toContain(part);
  }
});

test("opens with the failed step's source and output, and shows each step's result in the runbook", () => {
  const ledger = mapEntries(LEDGER, "step", (step) =>
    step.id === "replace-first" ? { ...step, exitCode: 7, outputTail: "\u001b[31mit failed\u001b[0m" } : step,
  );
  const html = renderPage(ledger, judge(ledger));
  const { line } = ledger.entries.find((step) => step.kind === "step" && step.id === "replace-first") as StepEntry;
  const [fence = "", command = ""] = RUNBOOK_RECORD.text.split("\n").slice(line - 1);
  expect(byId(html, "failure")).toContain(`${line} | ${fence} ${line + 1} | ${command}`);
  expect(byId(html, "failure")).toContain('exit 7 on n2: "it failed"');

  const blocks = elements(parsed(html)).filter((element) => String(element.properties["className"]) === "block");
  const texts = blocks.map((element) => textOf(element).replace(/\s+/g, " "));
  expect(texts).toHaveLength(8);
  expect(texts[1]).toContain("systemctl stop etcd");
  expect(texts[1]).toContain("exit 0 line 11 on n1 , 0.60 s");
  expect(texts[4]).toContain("exit 7 line 25 on n2 , 1.00 s");
  expect(texts[6]).toContain("Not run.");
});

test("shows a step without a ledger entry as not run", () => {
  const missing = without(LEDGER, "step", (step) => step.id === "look");
  expect(byId(renderPage(missing, sampleResult()), "runbook")).toContain("Not run.");
});

test("sanitizes the runbook's Markdown", () => {
  const text = [
    "# Page",
    "<script>alert(1)</script>",
    'text <img src=x onerror="alert(1)"> text',
    "[a](javascript:alert(1)) [b](data:text/html,x) [c](other.md) [d](https://example.invalid/d) [e][ref]",
    "![picture](http://example.invalid/p.png) ![p][ref]",
    "[ref]: JavaScript:alert(1)",
    "```sh\n<script>alert(2)</script>\n```",
    "- list\n\n  ```sh\n  nested\n  ```",
  ].join("\n\n");

  const ledger: Ledger = { ...LEDGER, header: { ...LEDGER.header, runbook: { ...RUNBOOK_RECORD, text } } };
  const html = renderPage(ledger, sampleResult());
  expectInert(html);
  expect(outgoingLinks(html)).toEqual(["https://example.invalid/d"]);

  const page = byId(html, "runbook");
  for (const part of ["<script>alert(1)</script>", "<script>alert(2)</script>", "[picture: picture]", "nested"]) {
    expect(page).toContain(part);
  }
});

describe("untrusted text", () => {
  const result = sampleResult({
    outcome: "failed",
    notes: ["note"],
    findings: sampleResult().findings.map((finding) => ({ ...finding, outcome: "failed", details: ["detail"] })),
  });
  const runError = { kind: "run-error", atMs: 1, outcome: "broken", phase: "fault", message: "m" } as const;
  const ledger: Ledger = { ...LEDGER, entries: [...LEDGER.entries, runError] };
  const spoil = (by: string): string => renderPage(withHostileText(ledger, by), withHostileText(result, by));
  const namesOf = (html: string): readonly string[] => elements(parsed(html)).map((element) => element.tagName);
  const plain = namesOf(spoil("x"));

  test.each(HOSTILE_STRINGS)("escapes %j in every field", (text) => {
    const html = spoil(text);
    expectInert(html);
    expect(namesOf(html)).toEqual(plain);

    // No control character is left, except newlines and tabs.
    expect(html.match(/[^\P{C}\n\t]|[\p{Zl}\p{Zp}]/u)).toBeNull();
  });
});

test("truncates a megabyte of output and ten thousand details with a note", () => {
  const ledger = mapEntries(LEDGER, "step", (step) => ({ ...step, outputTail: `${"x".repeat(1_000_000)} the end` }));
  const [first] = sampleResult().findings;
  if (first === undefined) throw new Error("the hand-made result has findings");
  const details = Array.from({ length: 10_000 }, (_, index) => `key-${index}`);
  const html = renderPage(ledger, sampleResult({ findings: [{ ...first, outcome: "failed", details }] }));
  expect(html.length).toBeLessThan(500_000);
  expect(html).toContain("996008 characters left out");
  expect(html).toContain("the end");
  expect(html).toContain("and 9800 more");
});

test("never shows a pass for a ledger that is cut short", () => {
  const instants = [
    0,
    1,
    500,
    AT.workload + 1,
    AT.injecting,
    AT.injected + 1,
    AT.detected,
    13_000,
    AT.runbookEnded,
    AT.readBack,
    AT.marker + 15,
    AT.end - 1,
  ];

  for (const atMs of instants) {
    const ledger = cutAt(LEDGER, atMs);
    const result = judge(ledger);
    const html = renderPage(ledger, result);
    expect(elements(parsed(html)).find((element) => element.tagName === "header")?.properties["className"]).toEqual([
      "verdict",
      result.outcome,
    ]);
    expect(result.outcome).not.toBe("passed");
    expect(html).toContain("The ledger is incomplete");
    expect(html.match(/NaN|Infinity|undefined/)).toBeNull();
    expectInert(html);
  }
});

test("renders a ledger with random entries missing", () => {
  fc.assert(
    fc.property(fc.integer({ min: 2, max: 50 }), fc.nat(50), (every, offset) => {
      const ledger = { ...LEDGER, entries: LEDGER.entries.filter((_, index) => (index + offset) % every !== 0) };
      expect(renderPage(ledger, judge(ledger)).match(/NaN|Infinity|undefined/)).toBeNull();
    }),
    { numRuns: 8 },
  );
});

test("draws service, throughput, logs and steps to the same scale", () => {
  const log = { kind: "cluster-id-mismatch", atMs: AT.detected, node: "n1", clusterId: "1" } as const;
  const html = renderPage({ ...LEDGER, entries: [...LEDGER.entries, log] }, judge(LEDGER));
  expect(byId(html, "timeline")).toMatch(/Service.*Throughput.*Latency.*Logs.*Steps/);
  const elementsWithClass = (node: Nodes, name: string) =>
    elements(node).filter((element) => String(element.properties["className"]).split(",").includes(name));
  const startOf = (label: RegExp, tone: string): number => {
    const rows = elementsWithClass(parsed(html), "track").filter((row) => label.test(textOf(row)));
    return parseFloat(String(rows.flatMap((row) => elementsWithClass(row, tone))[0]?.properties["d"]).slice(1));
  };

  const fault = startOf(/^recovery time/, "warn");
  expect(html).toContain(`left:${fault}%">fault<`);
  expect(Math.abs(startOf(/^n2.*down/, "bad") - fault)).toBeLessThan(2);
  expect(startOf(/^alert/, "warn")).toBeGreaterThan(fault);
  expect(startOf(/^n1.*errors/, "bad")).toBe(startOf(/^alert/, "warn"));
});

test("stays small with 100,000 log lines", () => {
  const crash = { kind: "log-line", notBeforeMs: 0, node: "n1", process: "etcd", line: "panic: x" } as const;
  const lines = Array.from({ length: 100_000 }, (_, index) => ({ ...crash, atMs: AT.injected + index / 10 }));
  const html = renderPage({ ...LEDGER, entries: [...LEDGER.entries, ...lines] }, sampleResult({ outcome: "failed" }));
  expect(html.length).toBeLessThan(200_000);
});

test("adds k6 rows to the timeline only when the drill has a load", () => {
  const ledger = ledgerWithLoad();
  const html = renderPage(ledger, judge(ledger));
  expectInert(html);
  expect(byId(html, "timeline")).toMatch(/k6 requests peak \d+ per s .* k6 requests peak \d+ ms/);
  expect(renderPage(LEDGER, judge(LEDGER))).not.toContain("k6 requests");
});

test("shows no downtime figure if no write was sent to the application", () => {
  const { entries, ...rest } = ledgerWithApplication();
  const ledger = { ...rest, entries: entries.filter(({ kind }) => kind !== "application-write") };

  expect(byId(renderPage(ledger, judge(ledger)), "timeline")).toContain("downtime not measured");
});

test("leads with the application, and labels etcd's figures", () => {
  const ledger = ledgerWithApplication({ isDown: (atMs) => atMs > AT.injected && atMs < AT.injected + 2000 });
  const html = renderPage(ledger, judge(ledger));

  expect(byId(html, "timeline")).toMatch(/Application orders.*data back after [1-9].*Steps.*Throughput of etcd/);
  expect(byId(html, "application-errors")).toContain("connection refused");
  expect(byId(html, "measurements")).toMatch(/data orders: 1,0\d\d rows; etcd: /);
  expect(byId(html, "measurements")).not.toContain("RPO 1m: met");
});

test("links only to the evidence that exists, and encodes its names", () => {
  const html = renderPage(LEDGER, sampleResult(), ["evidence/nodes/n1/a#b.log", "javascript:x"]);

  expect(outgoingLinks(html)).toEqual(["evidence/nodes/n1/a%23b.log", "evidence/nodes/n1/a%23b.log", "javascript%3Ax"]);
});

test("explains each check", () => {
  const result = judge(LEDGER);
  const text = byId(renderPage(LEDGER, result), "findings");

  for (const { checkId } of result.findings) expect(text).toContain(CHECKS[checkId].proves);
});

test("heads the page with the result, and labels the scenario", () => {
  const result = judge(LEDGER);
  const [heading, scenario] = elements(parsed(renderPage(LEDGER, result)))
    .filter(({ tagName }) => tagName === "h1" || tagName === "p")
    .map(textOf);

  expect(heading).toMatch(/^passed +Recovered in/);
  expect(scenario).toContain(`Scenario:  ${result.title}`);
});

describe("a step's panel", () => {
  const [, step] = LEDGER.entries.filter((entry) => entry.kind === "step");
  const lineAt = (atMs: number, text: string) => ({ fromMs: atMs, toMs: atMs, level: "info", text }) as const;
  const startMs = step?.startMs ?? NaN;
  const lines = [lineAt(startMs - 1, "too early"), lineAt(startMs + 1, "key /canary"), lineAt(AT.end, "too late")];
  const excerpt = { kind: "log-excerpt", atMs: AT.end, node: "n3", service: "app", isComplete: true, lines } as const;
  const ledger: Ledger = { ...LEDGER, entries: LEDGER.entries.toSpliced(-1, 0, excerpt) };
  const html = renderPage(ledger, judge(ledger));

  test("shows only the log lines of its time, also of other machines", () => {
    expect(byId(html, "step-2")).toContain("n3 app info key /canary");
    expect(byId(html, "step-2")).not.toMatch(/too early|too late/);
    expect(byId(html, "logs")).toMatch(/too early.*canary.*too late/);
  });

  test("hides the log lines of a run with the user's data", () => {
    const hidden = filtered(ledger, { hidesData: true });
    const hiddenHtml = renderPage(hidden, judge(hidden));

    expect(hiddenHtml).not.toContain("canary");
    expect(byId(hiddenHtml, "step-2")).toContain("The logs are left out");
  });

  test("exists for each link within the page", () => {
    const anchors = new Set(elements(parsed(html)).map(({ properties }) => `#${String(properties["id"])}`));

    expect(linksOf(html)).toContain("#step-2");
    expect(linksOf(html).filter((link) => !anchors.has(link))).toEqual([]);
  });
});
