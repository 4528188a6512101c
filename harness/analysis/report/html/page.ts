/** `report.html`: failures come first, and passing sections are collapsed. */
import { readFileSync } from "node:fs";
import type { Element } from "hast";
import { h } from "hastscript";
import { CHECKS, figuresOf, type DrillResult, type Finding } from "../../judge/index.ts";
import { describeBlastRadius, hostName, hostNamesOf, listHosts, type Ledger } from "../../../ledger/index.ts";
import { originOf } from "../origin.ts";
import { runReport, type RunReport } from "../run-report.ts";
import { keepFirstItems } from "../escape.ts";
import { sinceFault, formatTimeSpent } from "../format.ts";
import { describeChecks, SIGN_BY_OUTCOME, type Objective } from "../objectives.ts";
import { applicationErrorsSection } from "./application.ts";
import { lastingChangesSection } from "./changes.ts";
import { renderDocument } from "./document.ts";
import { downloadsSection } from "./downloads.ts";
import { evidenceSection } from "./evidence.ts";
import { failureSection } from "./failure.ts";
import { logSection } from "./logs.ts";
import { banner, folded, foldedSection, list, note, outcomeChip, section, table, terms } from "./parts.ts";
import { runbookSection } from "./runbook.ts";
import { stepsSection } from "./steps.ts";
import { timelineSection } from "./timeline.ts";

const SCRIPT = readFileSync(new URL("script.js", import.meta.url), "utf8");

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
  const hasPassed = result.outcome === "passed";

  const timeline = timelineSection(ledger, result);
  const steps = stepsSection(ledger, report, files);
  const scope = [terms(report.caveats.map(({ label, value }) => [label, value]))];
  const figures = [terms(report.facts.map(({ label, value }) => [label, value]))];
  const limits = [
    foldedSection("scope", "Scope and limits", hasPassed, scope),
    foldedSection("measurements", "Measurements", hasPassed, figures),
  ];
  const logs = [applicationErrorsSection(ledger, result), logSection(ledger, result, files)];

  return renderDocument({
    title: `${report.verdict.toUpperCase()}: ${result.drillId} (Drillbook)`,
    script: SCRIPT,
    main: [
      renderBanner(ledger, report),
      failureSection(ledger, report),
      ...(hasPassed ? [timeline, ...limits, steps, ...logs] : [steps, timeline, ...logs]),
      checksSection(report),
      ...(hasPassed ? [] : limits),
      lastingChangesSection(ledger, result),
      runbookSection(ledger),
      faultSection(ledger, result),
      downloadsSection(ledger, result),
      environmentSection(ledger, result),
      evidenceSection(files),
    ].filter((element) => element !== null),
    footer: `Drillbook ${result.environment.drillbook}. All numbers come from result.json and the run's ledger.`,
  });
}

function renderBanner(ledger: Ledger, report: RunReport): Element {
  const { explanation, headline, objectives, result, siteYaml, verdict } = report;
  const { commit, rerunCommand } = originOf(ledger, result);
  const startMinute = result.startedAt.slice(0, 16).replace("T", " ");
  const origin = [result.drillId, `seed ${result.seed}`, `${startMinute} UTC`];
  if (commit !== undefined) origin.push(`commit ${commit}`);

  return banner(result.outcome, verdict, headline, [
    h("p", [h("strong", "Scenario:"), ` ${result.title}`]),
    explanation.length === 0 ? null : h("p", explanation.join(" ")),
    siteYaml.length === 0 ? null : h("pre.output", { tabIndex: 0 }, h("code", siteYaml.join("\n"))),
    h("ul.objectives", [...objectives, describeChecks(result)].map(renderObjective)),
    h("p.brand", origin.join(" · ")),
    rerunCommand === undefined ? null : h("p.brand", ["Repeat this run: ", h("code.copyable", rerunCommand)]),
  ]);
}

function renderObjective({ label, note: limit, outcome, value }: Objective): Element {
  return h(`li.${outcome}`, [h("span", label), h("strong", `${SIGN_BY_OUTCOME[outcome]} ${value}`), h("span", limit)]);
}

function checksSection({ consequences, problems, result, skipped, undecided }: RunReport): Element {
  const passed = result.findings.filter(({ outcome }) => outcome === "passed");
  const findingsByLabel = { "failed as a result": consequences, "not evaluated": undecided, skipped, passed };
  const foldedLists = Object.entries(findingsByLabel).map(([label, findings]) =>
    findings.length === 0 ? null : folded(`${findings.length} ${label}`, findings.map(renderFinding)),
  );
  return section("findings", "Checks", [...problems.map(renderFinding), ...foldedLists]);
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

function faultSection(ledger: Ledger, { fault, roles, timeline }: DrillResult): Element {
  const { entries, header } = ledger;
  const faultEntry = entries.findLast((entry) => entry.kind === "fault");
  const symptoms = entries.filter((entry) => entry.kind === "witness");
  const symptomRows = symptoms.map(({ atMs, detail, seen, symptom, when }) => [
    symptom,
    `${when} the fault`,
    describeSeen(seen),
    sinceFault(atMs, timeline),
    detail,
  ]);

  const roleRows = roles.map(({ reason, node, role }) => [
    role,
    node === null ? "none" : hostName(ledger, node),
    reason,
  ]);

  return foldedSection("fault", "Fault and roles", fault.proof !== "confirmed", [
    terms([
      ["fault", `${fault.id}: ${fault.effect}`],
      ["probe result", fault.proof],
      [
        "targets",
        faultEntry === undefined ? "none" : `${listHosts(ledger, faultEntry.targets)} (${faultEntry.rationale})`,
      ],
      [
        "may affect",
        faultEntry === undefined
          ? "nothing"
          : describeBlastRadius(faultEntry, (node) => hostName(ledger, node)).join("; "),
      ],
      ["recovery point", header.spec.recoveryPoint.description],
    ]),
    table(["symptom", "probed", "seen", "at", "detail"], symptomRows, [3]),
    table(["role", "host", "reason"], roleRows),
  ]);
}

function describeSeen(seen: boolean | null): string {
  if (seen === null) return "not observable";
  return seen ? "yes" : "no";
}

function environmentSection(ledger: Ledger, result: DrillResult): Element {
  const { environment: env, runId, seed, substrate, system } = result;
  const machines = [...hostNamesOf(ledger)].map(([node, host]) => `${host} is ${node}`);
  const { baseImage } = env;
  const memoryGiB = (env.memoryBytes / 2 ** 30).toFixed(1);
  return foldedSection("environment", "Environment", false, [
    terms([
      ["run", `${runId}, seed ${seed}`],
      ["system", `${system} on ${substrate} (${env.isolation})`],
      ...(machines.length === 0 ? [] : [["test machines", machines.join(", ")] as const]),
      ...(baseImage === undefined
        ? []
        : [["image", `${baseImage.name} (${baseImage.os}), sha256:${baseImage.id}`] as const]),
      ["host", `${env.os}, kernel ${env.kernel}, ${env.arch}, ${env.cpus} CPUs, ${memoryGiB} GiB`],
      ["Drillbook", `${env.drillbook}, Node ${env.node}`],
      ["time spent on", formatTimeSpent(figuresOf(result).conditions.timeSpentMs)],
      ...env.programs.map(({ name, source, version }) => [name, `${version} (${source})`] as const),
      ...(env.packages ?? []).map(({ name, version }) => [name, `${version} (Debian package)`] as const),
      ...env.absentCapabilities.map(({ capability, reason }) => [`no ${capability}`, reason] as const),
    ]),
  ]);
}
