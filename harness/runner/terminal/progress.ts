/** Shows a run's phases and steps: as a live list in a terminal, and as one line each in a log. */
import { formatMs, listOf, printable, printableLines } from "../../core/index.ts";
import {
  describeBlastRadius,
  KUBEADM_CHECK_IDS,
  KUBERNETES_CHECK_IDS,
  mapHostNames,
  type EntryOf,
  type KubernetesCheckId,
  type MappedHost,
  type Phase,
} from "../../ledger/index.ts";
import type { ProgressEntry } from "../progress-entry.ts";
import { locationOf, StepLines, type LabelOf } from "./step-lines.ts";
import { truncate, type OutputStream, type Terminal } from "./terminal.ts";

/** `live` redraws the last line, `lines` is for a log, and `notes` (for parallel drills) omits phases and steps. */
export type ProgressMode = "live" | "lines" | "notes";

const REDRAW_EVERY_MS = 100;
/** A log gets the status after this much silence, since CI systems end jobs that print nothing. */
const MAX_SILENCE_MS = 30_000;
const CLEAR_LINE = "\r\u001b[K";
const SPINNER = "⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏";

/** A phase without a label is shown as part of the one before. */
const LABEL_BY_PHASE: Readonly<Record<Phase, string | null>> = {
  install: "Running the site's installer",
  preflight: "Checking the runbook",
  provision: "Starting the cluster",
  "steady-state": null,
  workload: "Starting the workload",
  preparation: "Running the steps before the fault",
  fault: "Injecting the fault",
  detection: "Waiting for the alert",
  runbook: "Following the runbook",
  convergence: "Waiting for a healthy cluster",
  "read-back": "Reading every member's data",
  watches: null,
  "rolling-restart": "Restarting each member",
  "new-member": "Adding a temporary member",
  rejoin: "Starting lost members on their old data",
  upgrade: "Upgrading to the next version",
  teardown: "Removing the cluster",
};

/** The phases that get a line without `--verbose`. */
const LABEL_BY_MAIN_PHASE: Readonly<Partial<typeof LABEL_BY_PHASE>> = {
  install: LABEL_BY_PHASE.install,
  provision: LABEL_BY_PHASE.provision,
  fault: LABEL_BY_PHASE.fault,
  runbook: LABEL_BY_PHASE.runbook,
  convergence: "Checking the cluster",
};

/** Continues "Waiting for". */
const AWAITED_BY_CHECK: Readonly<Record<KubernetesCheckId, string>> = {
  "new-pods-run": "new pods",
  "services-routed": "Services",
  "pods-match-api": "the running pods to match the API",
  "node-leases-renewed": "node lease renewals",
  "api-caches-current": "the API server caches",
  "objects-intact": "the restored objects",
  "credentials-accepted": "existing credentials to be accepted",
  "controllers-act": "the controllers, the scheduler and the kubelets",
};

interface ProgressOptions {
  readonly mode: ProgressMode;
  /** Shows every phase and command. Default: false. */
  readonly isVerbose?: boolean;
  /** Tells parallel runs apart. */
  readonly runId?: string;
  /** How long earlier runs of this drill took. */
  readonly usualDurationMs?: number | undefined;
}

interface CurrentPhase {
  readonly label: string;
  readonly startMs: number;
  isPrinted: boolean;
}

export function progressModeOf(stream: OutputStream, environment: Terminal["environment"]): ProgressMode {
  // Redrawing needs a known terminal size.
  const canRedraw = stream.isTTY === true && stream.columns !== 0 && environment["TERM"] !== "dumb";
  return canRedraw ? "live" : "lines";
}

/** The progress display of one run. Disposing it stops the status line and leaves the printed lines in place. */
export class Progress implements Disposable {
  readonly #stream: OutputStream;
  readonly #options: ProgressOptions;
  readonly #isLive: boolean;
  readonly #takesWritesByNode = new Map<string, boolean>();
  /** Kubernetes' checks that have been tried in this phase, and do not hold yet. */
  readonly #awaitedChecks = new Set<KubernetesCheckId>();
  readonly #steps: StepLines;
  readonly #roles: EntryOf<"role">[] = [];
  #hosts: readonly MappedHost[] = [];
  #services: Extract<ProgressEntry, { kind: "services" }> = {
    kind: "services",
    store: "the cluster",
    members: [],
    isApplicationDown: false,
  };
  /** Set while the drill waits for a recovery: after the runbook, and after its own restarts. */
  #isWaiting = false;
  /** The usual duration of a drill does not include its install. */
  #isInstalling = false;
  #awaitsApplication = false;
  /** When the drill gives up its current wait at the latest. */
  #waitEndMs = -Infinity;
  /** The first of the pods that are not ready in this wait. */
  #unreadyPod: EntryOf<"unready-pods">["pods"][number] | undefined;
  #phase: CurrentPhase | undefined;
  #runningStep: string | undefined;
  /** What the status line calls the phase, which may have no line of its own. */
  #activity = "";
  #isPaused = false;
  #statusTimer: NodeJS.Timeout | undefined;
  #spinnerFrame = 0;

  constructor(stream: OutputStream, options: ProgressOptions) {
    this.#stream = stream;
    this.#options = options;
    this.#isLive = options.mode === "live";
    this.#steps = new StepLines((line) => this.#printDetail(line), options.isVerbose === true, this.#labelOf);
  }

  readonly #labelOf: LabelOf = (node) => mapHostNames(this.#hosts, this.#roles).get(node) ?? node;

  /** Prints a message without a timestamp. */
  readonly note = (text: string): void => {
    this.#stream.write(`${this.#isLive ? CLEAR_LINE : ""}${printableLines(text)}\n`);
  };

  /** Redraws the last line. Prints nothing in a log. */
  readonly status = (text: string): void => {
    if (!this.#isLive) return;

    const width = (this.#stream.columns ?? 80) - 1;
    this.#stream.write(CLEAR_LINE + truncate(printable(text), width));
  };

  entry(entry: ProgressEntry): void {
    switch (entry.kind) {
      case "phase":
        this.#statusTimer ??= this.#startStatus(entry.atMs);
        this.#enterPhase(entry.phase, entry.atMs);
        break;
      case "end":
        this.#endPhase(entry.atMs);
        break;
      case "install":
        // The drill that follows has a clock of its own.
        this.#endPhase(entry.atMs);
        clearInterval(this.#statusTimer);
        this.#statusTimer = undefined;
        break;
      case "hosts":
        this.#hosts = entry.hosts;
        break;
      case "role":
        this.#roles.push(entry);
        this.#showDetails(entry);
        break;
      case "step-started":
        this.#runningStep = `${entry.id} (${locationOf(entry)}) on ${entry.node && this.#labelOf(entry.node)}`;
        this.#printPhase();
        this.#steps.noteStart(entry.id);
        break;
      case "step":
        // The steps of a pause are what the user has just typed.
        if (!this.#isPaused) this.#steps.add(entry);
        break;
      case "runbook":
        this.#runningStep = undefined;
        this.#steps.flush();
        break;
      case "paused":
        this.#isPaused = true;
        this.#steps.flush();
        this.status("");
        // In a practice, no step has printed the runbook's phase, and none is executed.
        if (entry.at === "recovery" && this.#phase !== undefined) this.#phase.isPrinted = true;
        break;
      case "resumed":
        this.#isPaused = false;
        break;
      default:
        this.#noteHealth(entry);
        this.#showDetails(entry);
    }
  }

  #noteHealth(entry: ProgressEntry): void {
    switch (entry.kind) {
      case "services":
        this.#services = entry;
        break;
      case "service-probe":
        if (entry.ok !== null) this.#takesWritesByNode.set(entry.node, entry.ok);
        break;
      case "kubernetes-check":
        if (entry.holds === true) this.#awaitedChecks.delete(entry.check);
        else this.#awaitedChecks.add(entry.check);
        break;
      case "application-wait":
        this.#awaitsApplication = entry.event === "begins";
        break;
      case "waiting":
        this.#waitEndMs = Math.max(this.#waitEndMs, entry.untilMs);
        break;
      case "unready-pods":
        this.#unreadyPod = entry.pods[0];
        break;
      case "restart":
        this.#unreadyPod = undefined;
        this.#waitEndMs = -Infinity;
        this.#isWaiting = entry.event === "all-restarted";
        break;
      default:
    }
  }

  [Symbol.dispose](): void {
    clearInterval(this.#statusTimer);
    this.#steps.flush();
    this.status("");
  }

  #enterPhase(name: Phase, atMs: number): void {
    this.#activity = LABEL_BY_PHASE[name] ?? this.#activity;
    this.#isInstalling = name === "install";
    this.#isWaiting = name === "convergence";
    this.#waitEndMs = -Infinity;
    this.#awaitedChecks.clear();
    this.#unreadyPod = undefined;

    const mayBeSkipped = name === "rejoin" || name === "upgrade";
    // The members are not probed in these phases.
    if (mayBeSkipped || name === "new-member" || name === "teardown") this.#takesWritesByNode.clear();

    const label = (this.#options.isVerbose ? LABEL_BY_PHASE : LABEL_BY_MAIN_PHASE)[name] ?? null;
    if (label === null) return;

    this.#endPhase(atMs);
    this.#phase = { label, startMs: atMs, isPrinted: false };
    if (!this.#isLive && !mayBeSkipped) this.#printPhase();
  }

  #showDetails(entry: ProgressEntry): void {
    const { isVerbose } = this.#options;
    if (isVerbose && skipsPhase(entry)) this.#phase = undefined;

    const names = { labelOf: this.#labelOf, store: this.#services.store };
    for (const line of isVerbose ? verboseDetailsOf(entry, names) : detailsOf(entry, names)) {
      this.#steps.flush();
      this.#printDetail(line);
    }
  }

  #endPhase(atMs: number): void {
    this.#steps.flush();
    this.#printPhase(atMs);
    this.#phase = undefined;
    this.#runningStep = undefined;
  }

  #startStatus(elapsedMs: number): NodeJS.Timeout {
    const runStartMs = performance.now() - elapsedMs;
    const intervalMs = this.#isLive ? REDRAW_EVERY_MS : MAX_SILENCE_MS;
    return setInterval(() => this.#showStatus(performance.now() - runStartMs), intervalMs).unref();
  }

  #showStatus(elapsedMs: number): void {
    if (this.#phase === undefined || this.#isPaused) return;

    const { mode, runId, usualDurationMs } = this.#options;
    const probedMembers = this.#services.members.filter((node) => this.#takesWritesByNode.has(node));
    const writableCount = probedMembers.filter((node) => this.#takesWritesByNode.get(node)).length;
    const activity = this.#isWaiting ? this.#describeWait(writableCount === probedMembers.length) : this.#activity;
    const parts = [this.#runningStep ?? describeAwaited(this.#awaitedChecks) ?? activity];
    if (this.#waitEndMs > elapsedMs) parts.push(`waits up to ${describeRemaining(this.#waitEndMs - elapsedMs)}`);
    const pod = this.#isWaiting ? this.#unreadyPod : undefined;
    if (pod !== undefined) parts.push(`${pod.name} is not ready (${pod.state})`);
    if (probedMembers.length > 0) parts.push(`${writableCount} of ${probedMembers.length} members accept writes`);
    parts.push(describeTime(elapsedMs, this.#isInstalling ? undefined : usualDurationMs));
    const text = parts.join(" · ");

    if (this.#isLive) {
      const indent = this.#runningStep === undefined ? "" : "  ";
      this.status(`${indent}${SPINNER[this.#spinnerFrame]} ${text}`);
      this.#spinnerFrame = (this.#spinnerFrame + 1) % SPINNER.length;
    } else {
      this.#print(mode === "notes" ? `${runId}: ${text}` : `  still running: ${text}`);
    }
  }

  #describeWait(doAllMembersServe: boolean): string {
    const { isApplicationDown, store } = this.#services;
    if (!this.#awaitsApplication && !isApplicationDown) return `Waiting for ${store} to be healthy`;

    return doAllMembersServe ? "Waiting for the application and its data" : `Waiting for ${store} and the application`;
  }

  /** A bullet and no tick, because a phase also ends when it has waited in vain. */
  #printPhase(endMs?: number): void {
    const phase = this.#phase;
    if (phase === undefined || phase.isPrinted || this.#options.mode === "notes") return;

    phase.isPrinted = true;
    const duration = endMs === undefined ? "" : `  ${formatMs(endMs - phase.startMs)}`;
    this.#print(this.#isLive ? `• ${phase.label}${duration}` : `${phase.label}${duration || " ..."}`);
  }

  #printDetail(line: string): void {
    if (this.#options.mode === "notes") return;

    this.#printPhase();
    this.#print(`  ${line}`);
  }

  #print(line: string): void {
    if (this.#isLive) {
      this.#stream.write(`${CLEAR_LINE}${printable(line)}\n`);
      return;
    }

    // In UTC, like run ids and members' logs.
    const timeOfDay = new Date().toISOString().slice(11, 19);
    this.#stream.write(`${timeOfDay} ${printable(line)}\n`);
    this.#statusTimer?.refresh();
  }
}

function describeAwaited(checks: ReadonlySet<KubernetesCheckId>): string | undefined {
  const labels = KUBERNETES_CHECK_IDS.filter((check) => checks.has(check)).map((check) => AWAITED_BY_CHECK[check]);
  if (labels.length === 0) return undefined;

  // Until the API answers, no check holds.
  return labels.length === KUBEADM_CHECK_IDS.length ? "Waiting for Kubernetes' API" : `Waiting for ${listOf(labels)}`;
}

function describeRemaining(ms: number): string {
  return ms > 120_000 ? `${Math.ceil(ms / 60_000)} min` : `${Math.ceil(ms / 1000)} s`;
}

function describeTime(elapsedMs: number, usualMs: number | undefined): string {
  if (usualMs === undefined) return `${Math.round(elapsedMs / 1000)} s since the start`;
  if (elapsedMs < usualMs) return `about ${Math.ceil((usualMs - elapsedMs) / 1000)} s left`;
  return `${Math.ceil((elapsedMs - usualMs) / 1000)} s longer than usual`;
}

function skipsPhase(entry: ProgressEntry): boolean {
  if (entry.kind === "old-data") return entry.event === "none";
  return entry.kind === "upgrade" && entry.skipReason !== null;
}

interface Names {
  readonly labelOf: LabelOf;
  readonly store: string;
}

function verboseDetailsOf(entry: ProgressEntry, names: Names): readonly string[] {
  const { labelOf } = names;
  if (entry.kind === "fault" && entry.event === "armed" && entry.blastRadius.length > 0) {
    return describeBlastRadius(entry, labelOf);
  }
  if (entry.kind === "detection") return [entry.rule];
  if (entry.kind === "role") {
    return [`${entry.role} is ${entry.node === null ? "nobody" : labelOf(entry.node)}: ${entry.reason}`];
  }
  return detailsOf(entry, names);
}

function detailsOf(entry: ProgressEntry, { labelOf, store }: Names): readonly string[] {
  if (entry.kind === "fault" && entry.event === "armed") {
    return [entry.targets.length === 0 ? entry.fault : `${entry.fault} on ${entry.targets.map(labelOf).join(", ")}`];
  }
  if (entry.kind === "fault" && entry.event === "lifted") return ["the fault has ended"];
  if (entry.kind === "application-count") return [describeRowCount(entry)];
  if (entry.kind === "failure-proven") {
    const grace = entry.graceMs === undefined ? "" : ` Waiting up to ${entry.graceMs / 1000} s for the other checks.`;
    return [
      `✗ Revision rollback: ${store}'s revision is lower than before the fault, so the check ${entry.check} fails.${grace}`,
    ];
  }
  if (entry.kind === "restart" && (entry.event === "failed" || entry.event === "not-steady")) {
    return [`✗ ${entry.node === null ? "the cluster" : labelOf(entry.node)}: ${entry.detail}`];
  }
  if (entry.kind !== "run-error" || entry.outcome !== "broken") return [];

  // The verdict has the further lines.
  return [`✗ ${entry.message.split("\n", 1)[0]}`];
}

function describeRowCount({ found, hasData, required }: Extract<ProgressEntry, { kind: "application-count" }>): string {
  const rows = `the application has ${found} of the ${required} rows that must survive`;
  return hasData || found < required ? rows : `${rows}, but has lost more later writes than the RPO allows`;
}
