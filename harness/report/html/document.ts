/** The self-contained HTML document and style sheet that all reports share. */
import type { Element, ElementContent, Root } from "hast";
import { toHtml } from "hast-util-to-html";
import { h } from "hastscript";
import { escapeControls, escapeLine } from "../escape.ts";

/** This Content-Security-Policy blocks scripts and requests in case some text is not escaped. */
const SECURITY_POLICY = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'";

interface DocumentParts {
  readonly title: string;
  readonly main: readonly Element[];
  readonly footer: string;
}

/** Renders a complete HTML page. The same input always gives the same bytes. */
export function renderDocument({ title, main, footer }: DocumentParts): string {
  const root: Root = {
    type: "root",
    children: [
      { type: "doctype" },
      h("html", { lang: "en" }, [
        h("head", [
          h("meta", { charSet: "utf-8" }),
          h("meta", { httpEquiv: "Content-Security-Policy", content: SECURITY_POLICY }),
          h("meta", { name: "viewport", content: "width=device-width, initial-scale=1" }),
          h("meta", { name: "color-scheme", content: "light dark" }),
          h("title", title),
          h("style", STYLE_SHEET),
        ]),
        h("body", [h("main", [...main]), h("footer", [footer])]),
      ]),
    ],
  };
  escapeControlsInTree(root);
  return `${toHtml(root)}\n`;
}

/** Escapes control and bidirectional characters in all text and attributes of the finished HTML tree. */
function escapeControlsInTree(node: Root | Element | ElementContent): void {
  if (node.type === "text") node.value = escapeControls(node.value);
  if (node.type === "element") {
    for (const [name, value] of Object.entries(node.properties)) {
      if (typeof value === "string") node.properties[name] = escapeLine(value);
    }
  }
  if (!("children" in node)) return;
  for (const child of node.children) if (child.type !== "doctype") escapeControlsInTree(child);
}

/** The style sheet, with light, dark, phone and print variants. No information is shown by colour alone. */
const STYLE_SHEET: string = `
:root {
  color-scheme: light dark;
  --ink: #1c2430; --soft: #566173; --paper: #ffffff; --card: #f5f7fa; --line: #d5dce5; --code: #eef1f5;
  --passed: #0b6e3b; --passed-paper: #e3f5ea; --failed: #b0202a; --failed-paper: #fdeaea;
  --broken: #7a2fa0; --broken-paper: #f5eafb; --unsure: #8a5a00; --unsure-paper: #fff3d9;
  --fault: #b0202a; --wait: #d98e04; --step: #2a63c4; --good: #1d8a50;
}
@media screen and (prefers-color-scheme: dark) {
  :root {
    --ink: #e4e8ee; --soft: #a3adbb; --paper: #12161c; --card: #1a2028; --line: #333d4a; --code: #202833;
    --passed: #5fd394; --passed-paper: #12301f; --failed: #ff8a8a; --failed-paper: #3a171a;
    --broken: #d7a3f2; --broken-paper: #2d1a39; --unsure: #f0c060; --unsure-paper: #352912;
    --fault: #ef6a6a; --wait: #e0a63a; --step: #6b9cf0; --good: #4fbf82;
  }
}
* { box-sizing: border-box; }
body { margin: 0; background: var(--paper); color: var(--ink); font: 1rem/1.5 system-ui, -apple-system, "Segoe UI", Roboto, "Helvetica Neue", Arial, sans-serif; }
main, footer { max-width: 75rem; margin: 0 auto; padding: 1rem 1.25rem; }
footer { color: var(--soft); font-size: .85rem; border-top: 1px solid var(--line); }
h1 { font-size: 1.4rem; line-height: 1.25; margin: .2rem 0 .6rem; }
h2 { font-size: 1.15rem; margin: 1.4rem 0 .6rem; padding-bottom: .3rem; border-bottom: 1px solid var(--line); }
h3 { font-size: 1.05rem; margin: 1.5rem 0 .4rem; }
p { margin: .5rem 0; }
p, li, dd, h1, h2, h3 { overflow-wrap: anywhere; }
code, pre { font-family: ui-monospace, SFMono-Regular, Menlo, Consolas, "DejaVu Sans Mono", monospace; font-size: .86em; }
code { overflow-wrap: anywhere; }
p, li, td, dd, code, .label { unicode-bidi: isolate; }
.note { color: var(--soft); font-size: .9rem; }
.scroll { overflow-x: auto; }
table { border-collapse: collapse; width: 100%; margin: .5rem 0; font-size: .9rem; }
th, td { text-align: left; padding: .3rem .7rem .3rem 0; border-bottom: 1px solid var(--line); vertical-align: top; }
th { color: var(--soft); font-weight: 600; }
th.number, td.number { padding-right: 1.2rem; text-align: right; font-variant-numeric: tabular-nums; white-space: nowrap; }
details { margin: .5rem 0; } summary { cursor: pointer; color: var(--soft); font-size: .9rem; }
summary h2 { display: inline-block; margin: .6rem 0 0 .3rem; border: 0; color: var(--ink); }
.chip { display: inline-block; padding: .02rem .5rem; border-radius: .7rem; font-size: .8rem; font-weight: 600; border: 1px solid currentColor; white-space: nowrap; }
.chip.passed { color: var(--passed); background: var(--passed-paper); }
.chip.failed { color: var(--failed); background: var(--failed-paper); }
.chip.broken { color: var(--broken); background: var(--broken-paper); }
.chip.inconclusive, .chip.interrupted { color: var(--unsure); background: var(--unsure-paper); }
.chip.skipped { color: var(--soft); background: var(--card); }
.verdict { border: 1px solid var(--line); border-left: .5rem solid var(--tone); border-radius: .5rem; padding: 1rem 1.25rem; background: var(--card); }
.verdict.passed { --tone: var(--passed); } .verdict.failed { --tone: var(--failed); } .verdict.broken { --tone: var(--broken); }
.verdict.inconclusive, .verdict.interrupted { --tone: var(--unsure); }
.brand { color: var(--soft); font-size: .85rem; margin: 0; overflow-wrap: anywhere; }
.outcome { color: var(--tone); text-transform: uppercase; letter-spacing: .03em; margin-right: .35rem; }
.meaning { font-size: 1.05rem; }
.objectives { display: grid; grid-template-columns: repeat(auto-fit, minmax(13rem, 1fr)); gap: .5rem; margin: .6rem 0; padding: 0; }
.objectives li { display: grid; align-content: start; padding: .35rem .7rem; border: 1px solid var(--line); border-radius: .4rem; background: var(--paper); color: var(--soft); font-size: .82rem; line-height: 1.35; }
.objectives strong { font-size: 1.1rem; color: var(--unsure); } .objectives .passed strong { color: var(--passed); } .objectives .failed strong { color: var(--failed); }
.remarks, .tips { margin: .5rem 0; padding: 0; list-style: none; color: var(--soft); font-size: .9rem; }
.source code > * { display: block; padding: 0 .4rem; border-left: .25rem solid transparent; color: var(--soft); }
.output.source { max-height: none; } .source code > span { white-space: pre; overflow: hidden; text-overflow: ellipsis; }
.source code > mark { border-color: var(--failed); background: var(--failed-paper); color: var(--ink); }
.cautions { margin: .8rem 0 .5rem; padding: .5rem 1rem; list-style: none; border-radius: .4rem; background: var(--unsure-paper); overflow-wrap: anywhere; }
.finding { padding: .25rem .7rem; border-left: .25rem solid var(--line); margin: .6rem 0; overflow-wrap: anywhere; }
.finding > p { margin: 0; } .finding strong { font-weight: 600; margin: 0 .3rem; }
.finding.failed { border-color: var(--failed); background: var(--failed-paper); }
.finding.broken { border-color: var(--broken); background: var(--broken-paper); }
.finding.inconclusive, .finding.interrupted { border-color: var(--unsure); background: var(--unsure-paper); }
.finding.passed { border-color: var(--passed); }
.details { margin: .3rem 0; font-size: .9rem; }
.tracks { --names: 18rem; --values: 8rem; position: relative; isolation: isolate; padding-top: 1.2rem; font-size: .82rem; }
.scale { position: absolute; inset: 1.2rem var(--values) 0 var(--names); z-index: -1; color: var(--soft); }
.scale span { position: absolute; top: -1.2rem; bottom: 0; translate: -50%; white-space: nowrap; }
.scale span::after { content: ""; position: absolute; inset: 1.2rem 50% 0; border-left: 1px solid var(--line); }
.track { display: grid; grid-template-columns: var(--names) minmax(0, 1fr) var(--values); align-items: center; }
.track:hover { background: #8882; } .track .label { overflow-wrap: anywhere; } .track .value { text-align: right; }
.track svg { width: 100%; height: .7rem; overflow: visible; } .track.chart svg { height: 3rem; shape-rendering: crispEdges; }
.track path { fill: currentColor; stroke: currentColor; stroke-width: 2; vector-effect: non-scaling-stroke; }
.track.chart path { stroke: none; } .track.marks path { stroke-width: 5; stroke-linejoin: round; }
.good { color: var(--good); } .bad { color: var(--fault); } .warn { color: var(--wait); }
.info { color: var(--step); } .pale { color: color-mix(in srgb, var(--step) 45%, var(--paper)); } .none { color: #8c96a4; }
.key { display: inline-block; width: .65rem; height: .65rem; border-radius: 2px; background: currentColor; }
.legend { display: flex; flex-wrap: wrap; gap: 0 .8rem; width: fit-content; margin: .6rem 0 .2rem; color: var(--soft); background: var(--paper); }
.legend h3 { min-width: calc(var(--names) - .8rem); margin: 0; font-size: inherit; color: var(--ink); }
a { color: var(--step); }
.overview td { vertical-align: middle; } .overview td:not(:first-child) { white-space: nowrap; } .overview svg { margin-right: .5rem; vertical-align: middle; }
.plot { margin: .5rem .6rem 0 3.2rem; } .plot svg { display: block; width: 100%; overflow: visible; font-size: .75rem; }
.plot text { fill: currentColor; } .plot line, .overview polyline { stroke: currentColor; fill: none; } .plot circle { fill: currentColor; }
.plot .axis { color: var(--soft); } .plot .axis line { color: var(--line); }
.runbook { border: 1px solid var(--line); border-radius: .5rem; padding: .4rem 1.25rem 1rem; }
.runbook h1 { font-size: 1.4rem; margin-top: .8rem; } .runbook h2 { font-size: 1.15rem; border: 0; margin: 1.6rem 0 .3rem; } .runbook p { overflow-wrap: anywhere; }
.block { display: grid; grid-template-columns: minmax(0, 1fr) minmax(0, 1fr); border: 1px solid var(--line); border-radius: .4rem; margin: .7rem 0; overflow: hidden; }
pre { margin: 0 0 .5rem; white-space: pre-wrap; } pre code { font-size: .95em; } .error .output { background: var(--failed-paper); }
.commands { background: var(--code); padding: .5rem .8rem; } .result { padding: .5rem .8rem; border-left: 1px solid var(--line); min-width: 0; }
.fence { color: var(--soft); font-size: .78rem; margin: 0 0 .3rem; overflow-wrap: anywhere; }
.step p { margin: 0 0 .3rem; }
.output { background: var(--code); padding: .4rem .6rem; border-radius: .3rem; max-height: 22rem; overflow: auto; }
.terms { display: grid; grid-template-columns: minmax(9rem, 16rem) 1fr; gap: .25rem 1rem; margin: .5rem 0; font-size: .93rem; }
.terms dt { color: var(--soft); } .terms dd { margin: 0; overflow-wrap: anywhere; } .terms ul { margin: 0; padding-left: 1.1rem; }
@media screen and (max-width: 46rem) {
  main, footer { padding: .7rem .8rem; }
  h1 { font-size: 1.15rem; } .verdict { padding: .6rem .8rem; }
  .overview td:not(:first-child) { white-space: normal; }
  .tracks { --names: 0rem; --values: 0rem; margin: 0 .6rem; }
  .track { grid-template-columns: 1fr auto; } .track svg { grid-area: 2 / 1 / 3 / 3; }
  .block { grid-template-columns: minmax(0, 1fr); } .result { border-left: 0; border-top: 1px solid var(--line); }
  .objectives { gap: .3rem; } .objectives li { display: flex; flex-wrap: wrap; align-items: baseline; gap: 0 .5rem; }
  .overview thead, .overview td:last-child { display: none; }
  .overview tr { display: flex; flex-wrap: wrap; align-items: center; padding: .4rem 0; border-bottom: 1px solid var(--line); }
  .overview td { border: 0; padding-block: .1rem; } .overview td:first-child { width: 100%; } .overview td:nth-child(3)::before { content: "since "; }
  .terms { grid-template-columns: 1fr; gap: 0; } .terms dd { margin-bottom: .5rem; }
}
@media print {
  * { print-color-adjust: exact; -webkit-print-color-adjust: exact; }
  main { max-width: none; padding: 0; } .verdict, .block, .track, tr { break-inside: avoid; } h2, h3, .legend { break-after: avoid; }
  .output { max-height: none; } :root { font-size: 12px; }
}
`;
