/** Checks the runbook's commands (see analysis/measure/known-commands.ts) and the k6 script before anything starts. */
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hasFeature, providedPrograms, type Platform } from "../../sandbox/cluster/index.ts";
import { badInput, fileHash } from "../../core/index.ts";
import type { ControlSpec, LedgerEntry, RunbookCommandsEntry, ProgramHelpEntry } from "../../ledger/index.ts";
import { checkCommands, parseThreshold } from "../../analysis/measure/index.ts";
import { readRunbookCommands, stepsOf, type Runbook } from "../../runbook/index.ts";
import { makeAuthority, storeOf, type CliSyntax } from "../../sandbox/store/index.ts";
import { runAndCaptureOutput, inspectK6Script } from "../../sandbox/programs/index.ts";
import { prepareK6Environment, type LoadScript } from "../workload/index.ts";
import type { Drill } from "./drill.ts";
import type { InstalledPrograms } from "./installed-programs.ts";
import type { PhaseContext } from "./stage.ts";

/** Limits the rounds of `--help` calls. Validation needs one round per subcommand level and one for the flags. */
const MAX_HELP_ROUNDS = 8;

interface PreflightOptions extends Pick<PhaseContext, "ledger" | "run"> {
  readonly control: ControlSpec;
  readonly programs: Readonly<Record<string, string>>;
  readonly runbook: Runbook | null;
}

/**
 * Checks the runbook's commands against each program's `--help` output, and records that output.
 * @param installed the running machines' own programs, for a site with `install`. Default: the host's copies.
 * @returns false if the runbook uses an unknown command, in which case the drill must stop.
 * @throws the run's abort reason.
 */
export async function validateCommands(
  drill: Drill,
  { control, ledger, programs, run, runbook }: PreflightOptions,
  installed?: InstalledPrograms,
): Promise<boolean> {
  if (runbook === null || (control.kind !== "none" && control.kind !== "recovery-only")) return true;

  const cliSyntax = installed?.cliSyntax ?? checkableSyntaxOf(drill.platform);
  const runbookCommands = { steps: stepsOf(runbook).length, commands: readRunbookCommands(runbook, cliSyntax) };
  const entries = await fetchHelpTexts(runbookCommands, cliSyntax, programs, {
    nowMs: () => run.clock.nowMs(),
    signal: run.signal,
    ask: installed?.ask,
  });

  for (const entry of entries) ledger.record(entry);
  return checkCommands(entries).unknown.length === 0;
}

/** The syntax of those of the store's programs that the platform installs. */
function checkableSyntaxOf(platform: Platform): CliSyntax {
  // In a pod, a runbook calls the image's programs, whose version is not known.
  if (hasFeature(platform, "pods")) return { programs: {} };

  const styles = Object.entries(storeOf(platform).cliSyntax.programs);
  return { programs: Object.fromEntries(styles.filter(([name]) => providedPrograms(platform).includes(name))) };
}

/** Checks flags against `etcd --help`, as etcd ignores unknown keys in its config file. @throws DrillError `usage`. */
export async function refuseUnknownFlags(
  flags: readonly string[],
  server: { readonly name: string; readonly path: string },
  signal: AbortSignal,
): Promise<void> {
  const commands = [{ step: "", line: 1, text: "", program: server.name, words: flags, parseError: null }];
  const entries = await fetchHelpTexts(
    { steps: 0, commands },
    { programs: { [server.name]: "flags" } },
    { [server.name]: server.path },
    { nowMs: () => 0, signal },
  );

  const { unknown } = checkCommands(entries);
  if (unknown.length > 0) throw badInput(unknown.map(({ text }) => `flags: ${text}`).join("\n"));
}

interface HelpOptions {
  readonly nowMs: () => number;
  readonly signal: AbortSignal;
  /** Runs a program elsewhere. Default: it runs on the host, from its path. */
  readonly ask?: InstalledPrograms["ask"] | undefined;
}

/** Fetches `--help` output until every command can be validated. @returns the commands and the help texts. */
export async function fetchHelpTexts(
  runbookCommands: Pick<RunbookCommandsEntry, "commands" | "steps">,
  cliSyntax: CliSyntax,
  programPaths: Readonly<Record<string, string>>,
  { ask, nowMs, signal }: HelpOptions,
): Promise<readonly LedgerEntry[]> {
  const programs = Object.entries(cliSyntax.programs).map(([name, style]) => ({ name, style }));
  const entries: LedgerEntry[] = [{ kind: "runbook-commands", atMs: nowMs(), programs, ...runbookCommands }];

  for (let round = 0; round < MAX_HELP_ROUNDS; round++) {
    const { neededHelp: pendingHelpCalls } = checkCommands(entries);
    if (pendingHelpCalls.length === 0) break;

    const helpEntryPromises = pendingHelpCalls.map(async ({ program, args }): Promise<ProgramHelpEntry> => {
      const programOutput = await (ask?.(program, args) ?? runAndCaptureOutput(programPaths[program], args, signal));
      return { kind: "program-help", atMs: nowMs(), program, args, ...programOutput };
    });
    entries.push(...(await Promise.all(helpEntryPromises)));
    signal.throwIfAborted();
  }
  return entries;
}

/**
 * Validates a script with `k6 inspect`, using dummy certificates and endpoints.
 * @param displayPath the file's name in the ledger and in messages.
 * @throws DrillError `usage` if k6 rejects the script, or if a threshold cannot be evaluated for a single phase.
 */
export async function inspectLoad(
  program: string,
  { path, displayPath, signal }: { readonly path: string; readonly displayPath: string; readonly signal: AbortSignal },
): Promise<LoadScript> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "drillbook-load-"));
  const { certificate: authority, issue } = await makeAuthority("drillbook");
  const { certificate, key: privateKey } = await issue({ name: "client", usages: ["client"] });
  const dummyConnection = { clientUrl: "https://127.0.0.1:1", authority, certificate, privateKey };
  const environment = await prepareK6Environment(folder.path, [dummyConnection]);

  const inspection = await inspectK6Script(program, path, { environment, signal });
  if ("refusal" in inspection) throw badInput(`k6 refuses ${displayPath}; nothing was started.\n${inspection.refusal}`);

  const thresholds = Object.entries(inspection.options.thresholds ?? {}).flatMap(([metric, definitions]) =>
    definitions.map((definition) => ({
      metric,
      expression: typeof definition === "string" ? definition : definition.threshold,
    })),
  );
  const badThreshold = thresholds.find(({ expression }) => parseThreshold(expression) === null);
  if (badThreshold !== undefined) {
    throw badInput(
      `${displayPath}: the threshold ${badThreshold.metric} ${badThreshold.expression} is not supported, because a count depends on how long each phase of the drill lasts. Use \`rate\` instead; nothing was started.`,
    );
  }

  const sha256 = await fileHash(path);
  return { path, spec: { script: { file: displayPath, sha256 }, thresholds } };
}
