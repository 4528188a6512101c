/** `capture`: writes a site, prints what has changed, and says whether a drill can run it. */
import { join } from "node:path";
import { refuseOldVersions, type Platform } from "../../sandbox/cluster/index.ts";
import { DrillError, listOf, printableLines, tryOr } from "../../core/index.ts";
import { etcd, kind } from "../../index.ts";
import { completeSite } from "./runbook-needs/complete-site.ts";
import { describeMissing } from "./runbook-needs/describe-missing.ts";
import { paragraphOf } from "./runbook-needs/paragraphs.ts";
import { readNeeds } from "./runbook-needs/read-needs.ts";
import { EXIT_OPEN_QUESTIONS } from "../read/command.ts";
import { captureSite, loadSite, type Capture } from "../../sandbox/site/index.ts";
import type { Terminal } from "../../runner/terminal/index.ts";

/**
 * @param runbook the path of a runbook whose dependencies to look for, relative to the working directory.
 * @returns the exit code.
 * @throws DrillError `usage` if the runbook cannot be read, or a host cannot be captured.
 */
export async function capture(
  hosts: readonly string[],
  folder: string,
  terminal: Terminal,
  runbook?: string,
): Promise<number> {
  const { cwd, environment, stderr, stdout } = terminal;
  const say = (...lines: readonly string[]): void => void stdout.write(`${printableLines(lines.join("\n"))}\n`);

  const needs = runbook === undefined ? undefined : readNeeds(runbook, cwd);
  const onHost = (host: string): void => void stderr.write(`Waiting for ${host}...\n`);
  const captured = await captureSite(hosts, {
    folder,
    cwd,
    environment,
    onHost,
    lookups: needs?.dependencies,
  });
  const { notes, platform } = captured;

  // If the site does not load, the refusal below says why.
  const loaded = tryOr(() => loadPlatform(platform, folder, cwd), undefined);
  const completion = needs && loaded && completeSite(needs, { hosts: captured.hosts, platform: loaded, folder, cwd });
  const laterChanges = completion?.changes.filter(({ path }) => !captured.changes.some((other) => other.path === path));
  const changes = [...captured.changes, ...(laterChanges ?? [])];

  for (const { change, path } of changes) say(`${change} ${join(folder, path)}`);
  if (changes.length === 0) say(`${folder} is up to date.`);

  for (const note of [...notes, ...notesOnSecrets(captured, folder)]) say("", note);
  if (changes.length > 0) say("", "Review these files before you commit them.");

  const missing = needs === undefined ? [] : describeMissing(needs.dependencies, captured.hosts);
  for (const paragraph of [...(completion?.paragraphs ?? []), ...missing]) say("", paragraph);

  const refusal = whyNotRunnable(platform, folder, cwd);
  if (refusal !== undefined) {
    say("", "The site cannot be drilled yet:", refusal);
    if (needs && !loaded) say("Once you have corrected that, capture again to add what the runbook needs.");
    return EXIT_OPEN_QUESTIONS;
  }

  return 0;
}

function* notesOnSecrets({ redactions, withheld }: Capture, folder: string): Generator<string> {
  if (withheld.length > 0) {
    yield `The values of ${listOf(withheld)} were not copied from your hosts. If you add a value by hand, the next capture keeps it.`;
  }

  const redactedLines = redactions.map(({ line, path }) => `${join(folder, path)}:${line}`);
  yield* paragraphOf("These lines were redacted:", redactedLines);
}

function loadPlatform(platform: Capture["platform"], folder: string, cwd: string): Platform {
  const createPlatform = { etcd, kind }[platform];
  return createPlatform({ site: loadSite(folder, cwd) });
}

function whyNotRunnable(platform: Capture["platform"], folder: string, cwd: string): string | undefined {
  try {
    refuseOldVersions(loadPlatform(platform, folder, cwd));
    return undefined;
  } catch (error) {
    if (error instanceof DrillError && error.code === "usage") return error.message;
    throw error;
  }
}
