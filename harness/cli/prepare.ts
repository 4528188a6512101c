/** Reads all that a drill needs before anything is started: its scenario and its runbook. */
import { statSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { badInput, DrillError, PROGRAM } from "../core/index.ts";
import {
  bindRunbook,
  controlPlan,
  drillName,
  drillWithRunbook,
  planIn,
  runbookKindOf,
  siteOf,
  type Drill,
} from "../drill/index.ts";
import type { RunbookKind } from "../ledger/index.ts";
import { formatQuestion, readSource, type Runbook } from "../runbook/index.ts";
import { shownPath } from "./catalogue.ts";
import { loadDrill } from "./load-scenario.ts";
import type { LoadFile } from "./messages.ts";
import type { WorkerRequest } from "./request.ts";

/** The validated inputs of a run. */
export interface Prepared {
  /** Adjusted to the chosen runbook. */
  readonly drill: Drill;
  readonly runbookKind: RunbookKind;
  /** Null for a self-healing drill. */
  readonly runbook: Runbook | null;
  readonly load: LoadFile | null;
}

/**
 * Loads the requested drill and binds its runbook.
 * @throws SeveralCases if the request names a scenario with several drills.
 * @throws DrillError `harness` if the scenario fails to load; `usage` for an inapplicable control, a missing k6 script or an
 * unusable runbook.
 */
export async function prepare(request: WorkerRequest): Promise<Prepared> {
  const declared = await loadDrill(request.drill);
  const runbookKind = runbookKindOf(declared, request.runbookKind, request.runbook !== undefined);
  const drill = drillWithRunbook(declared, runbookKind);
  controlPlan(drill, request.control, request.observed);
  const load = loadOf(drill, request);
  if (drill.runbook === null) {
    if (request.runbook === undefined) return { drill, runbookKind, runbook: null, load };
    throw new DrillError(
      "usage",
      "read runbook",
      `${drillName(drill)} heals by itself: there is no runbook that --runbook could stand for.`,
    );
  }
  const file = request.runbook ?? resolve(dirname(request.drill.file), drill.runbook);
  const source = readSource(file, (path) => shownPath(path, process.cwd()));
  const site = siteOf(drill, request.substrate === "process");
  const plan = planIn(drill, source, site);
  if (plan.questions.length === 0) return { ...bindRunbook(drill, source, plan, site), runbookKind, load };
  const draft = `To see the plan and draft the answers: ${PROGRAM} read ${relative(".", file)} --drill ${drillName(drill)} --write`;
  const lines = plan.questions.map((question) => formatQuestion(question, source));
  if (plan.questions.some(({ answer }) => answer !== undefined)) lines.push(draft);
  throw badInput(`The runbook cannot be followed as it stands; nothing was started.\n${lines.join("\n")}`);
}

/** Controls run without k6, so that only the cluster affects their outcome. */
function loadOf({ load }: Drill, { control, drill, load: loadFile }: WorkerRequest): LoadFile | null {
  const path = loadFile ?? (load === undefined ? null : join(dirname(drill.file), load.k6));
  if (path === null || control !== "none") return null;
  const shown = shownPath(path, process.cwd());
  if (statSync(path, { throwIfNoEntry: false })?.isFile() === true) return { path, shown };
  throw new DrillError("usage", "read load", `There is no k6 script ${shown}; nothing was started.`);
}
