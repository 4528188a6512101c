/** `report.html`: failures come first, and passing sections are collapsed. */
import type { Element } from "hast";
import { h } from "hastscript";
import { CHECKS, type DrillResult, type Finding } from "../../judge/index.ts";
import type { Ledger } from "../../../ledger/index.ts";
import { toMemberEvent } from "../member-events.ts";
import { runReport, type RunReport } from "../run-report.ts";
import { keepFirstItems } from "../escape.ts";
import { sinceFault, formatTimeSpent } from "../format.ts";
import { describeChecks, SIGN_BY_OUTCOME, type Objective } from "../objectives.ts";
import { applicationErrorsSection } from "./application.ts";
import { lastingChangesSection } from "./changes.ts";
import { renderDocument } from "./document.ts";
import { evidenceSection } from "./evidence.ts";
import {
  banner,
  folded,
  foldedSection,
  list,
  note,
  outcomeChip,
  preformatted,
  section,
  table,
  terms,
} from "./parts.ts";
import { runbookSection } from "./runbook.ts";
import { timelineSection } from "./timeline.ts";

/** The maximum number of items shown in one list. result.json and lost-keys.txt have the full lists. */
const MAX_LIST_ITEMS = 200;
/** Lists with more items than this are collapsed. */
const COLLAPSE_ABOVE_ITEMS = 4;

/**
 * Renders the report.html of one run.
 * @param files the paths, from the page, of the evidence that exists. The page links to no other file.
 */
export function renderPage(ledger: Ledger, result: DrillResult, files: readonly string[] = []): string {
  const report = runReport(ledger, result);
  return renderDocument({
    title: `${report.verdict.toUpperCase()}: ${result.title} (Drillbook)`,
    main: [
      renderBanner(report),
      failureSection(report),
      timelineSection(ledger, result),
      applicationErrorsSection(ledger, result),
      section("scope", "Scope and limits", [terms(report.caveats.map(({ label, value }) => [label, value]))]),
      section("measurements", "Measurements", [terms(report.facts.map(({ label, value }) => [label, value]))]),
      lastingChangesSection(result),
      otherChecksSection(report),
      runbookSection(ledger, files),
      logSection(ledger, result),
      faultSection(ledger, result),
      environmentSection(result),
      evidenceSection(files),
    ].filter((element) => element !== null),
    footer: `Drillbook ${result.environment.drillbook}. All numbers come from result.json and the run's ledger.`,
  });
}

function renderBanner({ explanation, headline, objectives, result, verdict }: RunReport): Element {
  const startMinute = result.startedAt.slice(0, 16).replace("T", " ");
  return banner(result.outcome, verdict, result.title, [
    h("p.meaning", h("strong", headline)),
    h("p", explanation.join(" ")),
    h("ul.objectives", [...objectives, describeChecks(result)].map(renderObjective)),
    h("p.brand", `Drillbook · ${result.drillId} · seed ${result.seed} · ${startMinute} UTC`),
  ]);
}

/** Shows text between backticks as code. */
function renderHelp(help: string): Element {
  const parts = help.split("`").map((part, index) => (index % 2 === 1 ? h("code", part) : part));
  return h("span", parts);
}

function renderObjective({ label, note: limit, outcome, value }: Objective): Element {
  return h(`li.${outcome}`, [h("span", label), h("strong", `${SIGN_BY_OUTCOME[outcome]} ${value}`), h("span", limit)]);
}

function failureSection({ advice, blocks, failedStep, logs, problems, stop }: RunReport): Element | null {
  const excerpt = (caption: string, text: string): Element => h("div", [note(caption), preformatted(text)]);
  const parts = [
    ...blocks.flatMap(({ explanation, frame, help, title }) => [
      title === undefined ? null : h("p", h("strong", title)),
      frame.length === 0 ? null : h("pre.output.frame", h("code", frame.join("\n"))),
      explanation.length === 0 ? null : h("p", explanation.join(" ")),
      list("cautions", help.map(renderHelp)),
    ]),
    advice.length === 0 ? null : folded("All causes, fixes and changes", [list("advice", advice)]),
    failedStep === null
      ? null
      : h(".error", excerpt(stop ?? "Output of the failed step", failedStep.output || "(no output)")),
    logs.length === 0 ? null : h(".error", excerpt("Last error of each member", logs.join("\n"))),
    ...problems.map(renderFinding),
  ].filter((part) => part !== null);
  return parts.length === 0 ? null : h("section#failure", { ariaLabel: "What went wrong" }, parts);
}

function otherChecksSection({ consequences, result, skipped, undecided }: RunReport): Element {
  const passed = result.findings.filter(({ outcome }) => outcome === "passed");
  const findingsByLabel = { "failed as a result": consequences, "not evaluated": undecided, skipped, passed };
  const foldedLists = Object.entries(findingsByLabel).map(([label, findings]) =>
    findings.length === 0 ? null : folded(`${findings.length} ${label}`, findings.map(renderFinding)),
  );
  return section("findings", "Checks", foldedLists);
}

function renderFinding({ checkId, details, outcome, summary }: Finding): Element {
  const { proves, reason } = CHECKS[checkId];
  const items = list("details", keepFirstItems(details, MAX_LIST_ITEMS));
  return h(`.finding.${outcome}`, [
    h("p", [outcomeChip(outcome), " ", h("strong", checkId), " ", h("span", summary)]),
    details.length <= COLLAPSE_ABOVE_ITEMS ? items : folded(`${details.length} details`, [items]),
    folded("About this check", [note(`What it requires: ${proves}`), note(`Why it matters: ${reason}`)]),
  ]);
}

function logSection({ entries }: Ledger, { timeline }: DrillResult): Element {
  const events = entries.flatMap((entry) => toMemberEvent(entry) ?? []);
  const lines = events.map(({ atMs, text }) => `${sinceFault(atMs, timeline).padStart(10)}  ${text}`);
  return foldedSection("logs", "Logs", false, [
    note("When each member started, exited, crashed or reported a cluster ID mismatch."),
    preformatted(keepFirstItems(lines, MAX_LIST_ITEMS).join("\n")),
  ]);
}

function faultSection({ entries, header: { spec } }: Ledger, { fault, roles, timeline }: DrillResult): Element {
  const faultEntry = entries.findLast((entry) => entry.kind === "fault");
  const symptoms = entries.filter((entry) => entry.kind === "witness");
  const symptomRows = symptoms.map(({ atMs, detail, seen, symptom, when }) => [
    symptom,
    `${when} the fault`,
    describeSeen(seen),
    sinceFault(atMs, timeline),
    detail,
  ]);

  const roleRows = roles.map(({ reason, node, role }) => [role, node ?? "none", reason]);

  return foldedSection("fault", "Fault and roles", fault.proof !== "confirmed", [
    terms([
      ["fault", `${fault.id}: ${fault.effect}`],
      ["probe result", fault.proof],
      ["targets", faultEntry === undefined ? "none" : `${faultEntry.targets.join(", ")} (${faultEntry.rationale})`],
      ["may affect", faultEntry?.blastRadius.join("; ") ?? "nothing"],
      ["recovery point", spec.recoveryPoint.description],
    ]),
    table(["symptom", "probed", "seen", "at", "detail"], symptomRows, [3]),
    table(["role", "node", "reason"], roleRows),
  ]);
}

function describeSeen(seen: boolean | null): string {
  if (seen === null) return "not observable";
  return seen ? "yes" : "no";
}

function environmentSection({ environment: env, measurements, runId, seed, substrate, system }: DrillResult): Element {
  const memoryGiB = (env.memoryBytes / 2 ** 30).toFixed(1);
  return foldedSection("environment", "Environment", false, [
    terms([
      ["run", `${runId}, seed ${seed}`],
      ["system", `${system} on ${substrate} (${env.isolation})`],
      ["host", `${env.os}, kernel ${env.kernel}, ${env.arch}, ${env.cpus} CPUs, ${memoryGiB} GiB`],
      ["Drillbook", `${env.drillbook}, Node ${env.node}`],
      ["time spent on", formatTimeSpent(measurements.timeSpentMs)],
      ...env.programs.map(({ name, source, version }) => [name, `${version} (${source})`] as const),
      ...(env.packages ?? []).map(({ name, version }) => [name, `${version} (Debian package)`] as const),
      ...env.absentCapabilities.map(({ capability, reason }) => [`no ${capability}`, reason] as const),
    ]),
  ]);
}
