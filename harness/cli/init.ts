/** `init`: creates a config file, a drill and its runbook. Never overwrites a file. */
import { existsSync, readFileSync } from "node:fs";
import { basename, join, parse, relative, resolve } from "node:path";
import { createInterface } from "node:readline/promises";
import { fileURLToPath } from "node:url";
import { badInput, PROGRAM, unknownName, printable, printableLines } from "../core/index.ts";
import { detect, FAULTS, PLATFORMS } from "../runbook/draft/index.ts";
import { formOf, loadCode, type Code } from "../runbook/index.ts";
import { listScenariosIn, CONFIG_FILE, readProjectConfig } from "../runner/catalogue.ts";
import { renderDrillModule, type DrillChoice } from "./init-drill.ts";
import { Project } from "./project.ts";
import { read, readRunbookText } from "./read.ts";
import type { Terminal } from "../terminal/index.ts";
import { withinLimits } from "../runner/within-limits.ts";

const TEMPLATE_DIR = fileURLToPath(new URL("templates", import.meta.url));

const CI_JOB_BY_SYSTEM = {
  github: { file: ".github/workflows/drills.yml", next: "Then start the workflow Drills once by hand." },
  gitlab: { file: ".gitlab/drills.yml", next: "Then follow the three steps at the top of .gitlab/drills.yml." },
  kubernetes: { file: "drills.cronjob.yml", next: "Then follow the three steps at the top of drills.cronjob.yml." },
} as const;

/** The options of `init`. */
export interface InitFlags {
  readonly ci?: keyof typeof CI_JOB_BY_SYSTEM;
  readonly platform?: string;
  readonly fault?: string;
}

/** The maximum number of CI shards. Each shard repeats the whole installation, so more would save little time. */
const MAX_SHARDS = 4;

/** Creates a drill for `runbook`, or else an example. `ci` adds a CI job, and omits the example if drills exist. */
export async function init(runbook: string | undefined, flags: InitFlags, terminal: Terminal): Promise<number> {
  const { cwd } = terminal;
  const { ci } = flags;
  if (runbook === undefined && (flags.platform ?? flags.fault) !== undefined) {
    throw badInput("--platform and --fault need a runbook.");
  }

  const project = new Project(cwd, [runbook]);
  const text = runbook === undefined ? "" : readRunbookText(runbook, project, flags.platform !== undefined);
  const code = runbook === undefined ? undefined : loadIfCode(runbook, cwd);
  const choice = choose(text, flags);

  const config = readProjectConfig(cwd) ?? { scenarios: "drills", builtIn: true };
  const drillsDir = resolve(cwd, config.scenarios);
  const scenarioDir = join(drillsDir, drillNameOf(runbook));
  const context = { project, terminal, scenarioDir, choice };

  // Refuse a folder outside the project before anything is written.
  project.locate(scenarioDir);
  addFile(join(cwd, CONFIG_FILE), `${JSON.stringify(config, null, 2)}\n`, context);
  addFile(join(cwd, ".gitignore"), "node_modules/\nreports/\ndrill-history/\nshards/\n.drillbook-cache/\n", context);

  if (runbook !== undefined) {
    await addDrill(runbook, text, code, context);
  } else if (ci === undefined || listScenariosIn(drillsDir).length === 0) {
    addExample(context);
  }

  if (ci !== undefined) addCiJob(ci, drillsDir, context);
  return 0;
}

interface Context {
  readonly project: Project;
  readonly terminal: Terminal;
  /** The folder of the new drill. */
  readonly scenarioDir: string;
  readonly choice: Choice;
}

function drillNameOf(runbook = ""): string {
  const fileName = parse(runbook).name.toLowerCase();
  return fileName.match(/[a-z0-9]+/g)?.join("-") ?? "quorum-loss";
}

function readTemplate(file: string): string {
  return readFileSync(join(TEMPLATE_DIR, file), "utf8");
}

function addFile(path: string, content: string, { project, terminal }: Context): void {
  const exists = existsSync(path);
  if (!exists) project.write(path, content);
  terminal.stdout.write(`${exists ? "kept   " : "created"} ${printable(project.nameOf(path))}\n`);
}

async function addDrill(runbook: string, text: string, code: Code | undefined, context: Context): Promise<void> {
  const { choice, scenarioDir, terminal } = context;
  const drillFile = join(scenarioDir, "drill.ts");
  const needsUser = choice.platform === "etcd" && !existsSync(drillFile);
  const user = needsUser ? await askForUser(terminal) : undefined;

  const runbookPath = relative(scenarioDir, resolve(terminal.cwd, runbook));
  const drillModule = withinLimits(runbook, () => renderDrillModule(runbookPath, text, { ...choice, user }, code));
  addFile(drillFile, drillModule, context);

  const notes = [printableLines(choice.explanation)];
  if (user === "etcd") {
    notes.push('User: etcd, as packages install it. If yours runs as root, set user: "root" in drill.ts.');
  }
  terminal.stdout.write(`\n${notes.join("\n")}\n\n`);

  if (code === undefined) {
    await draftWithUser(runbook, terminal);
  } else {
    await read({ file: runbook, format: "text", write: false }, terminal);
  }
}

function addExample(context: Context): void {
  const { choice, scenarioDir, terminal } = context;

  addFile(join(scenarioDir, "drill.ts"), renderDrillModule("runbook.md", "", choice), context);
  for (const file of ["runbook.md", "runbook.plan.yaml"]) addFile(join(scenarioDir, file), readTemplate(file), context);
  terminal.stdout.write(`\nRun it: ${PROGRAM} run ${basename(scenarioDir)}\n`);
}

function addCiJob(ci: keyof typeof CI_JOB_BY_SYSTEM, drillsDir: string, context: Context): void {
  const { cwd, stdout } = context.terminal;
  const job = CI_JOB_BY_SYSTEM[ci];
  const shardCount = Math.min(listScenariosIn(drillsDir).length, MAX_SHARDS);
  const shardNumbers = Array.from({ length: shardCount }, (_, index) => index + 1);

  const render = (template: string): string =>
    readTemplate(template)
      .replaceAll("__SHARDS__", shardNumbers.join(", "))
      .replaceAll("__SHARD_COUNT__", String(shardCount))
      .replaceAll("__POD_COUNT__", String(shardCount + 1))
      .replaceAll("__DRILLS__", relative(cwd, drillsDir) || ".");

  addFile(join(drillsDir, "nightly.sh"), render("nightly.sh"), context);
  addFile(join(cwd, job.file), render(`${ci}.yml`), context);
  if (ci === "github") addFile(join(cwd, ".github/workflows/runbooks.yml"), render("github-pull-request.yml"), context);

  stdout.write(
    `\nCommit these with package.json, package-lock.json and drillbook-*.tgz, but not reports/ or drill-history/.\n${job.next}\n`,
  );
}

function canAsk({ stdout }: Terminal): boolean {
  return stdout.isTTY === true && process.stdin.isTTY;
}

function loadIfCode(runbook: string, cwd: string): Code | undefined {
  const path = resolve(cwd, runbook);
  return withinLimits(runbook, () => (formOf(path) === null ? undefined : loadCode(path, runbook)));
}

/** Asks in a terminal, because a runbook without `chown` is right for root and wrong for any other user. */
async function askForUser(terminal: Terminal): Promise<"etcd" | "root"> {
  if (!canAsk(terminal)) return "etcd";

  using prompt = createInterface({ input: process.stdin, output: terminal.stdout });
  const answer = await prompt
    .question("\nDoes your etcd run as root (systemctl show -p User etcd)? [y/N] ")
    .catch(() => "");
  return /^y/i.test(answer) ? "root" : "etcd";
}

/** Drafts the plan. In a terminal, asks its questions one by one, and then whether the plan is right. */
async function draftWithUser(file: string, terminal: Terminal): Promise<void> {
  const command = { file, format: "text", write: true } as const;
  if (!canAsk(terminal)) {
    await read(command, terminal);
    return;
  }

  const prompt = createInterface({ input: process.stdin, output: terminal.stdout });
  const ask = async (question: string, suggestion: string): Promise<string> => {
    const reply = prompt.question(`${printableLines(question)} `);
    prompt.write(printable(suggestion));
    return reply;
  };

  try {
    const exitCode = await read({ ...command, ask }, terminal);
    if (exitCode === 0) return;

    const reply = await ask("\nDoes the plan do all that the runbook says? [y/N]", "");
    if (/^y/i.test(reply)) {
      await read({ ...command, write: false, accept: true }, terminal);
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ABORT_ERR") throw error;
    terminal.stdout.write(`\nThe draft is saved. To go on: ${PROGRAM} read ${printable(file)}\n`);
  } finally {
    prompt.close();
  }
}

interface Choice extends DrillChoice {
  readonly explanation: string;
}

/** Takes the flag's value, or else the guess. `why` ends the sentence that names it. */
function pick<Name extends string>(
  flag: string,
  names: readonly Name[],
  given: string | undefined,
  guess: { readonly name: Name; readonly reason: string },
): { readonly name: Name; readonly why: string } {
  if (given === undefined) {
    const others = names.filter((name) => name !== guess.name).join(", ");
    return { name: guess.name, why: `, because ${guess.reason}. --${flag} chooses another: ${others}.` };
  }

  const name = names.find((known) => known === given);
  if (name === undefined) throw badInput(`--${flag}: ${unknownName(flag, given, names)}`);
  return { name, why: "." };
}

function choose(text: string, flags: InitFlags): Choice {
  const guesses = detect(text);
  const { name: platform, why: whyPlatform } = pick("platform", PLATFORMS, flags.platform, guesses.platform);
  const { name: fault, why: whyFault } = pick("fault", FAULTS, flags.fault, guesses.fault);

  if (platform === "microk8s" && (fault === "restore" || fault === "full-quota")) {
    throw badInput(`The fault ${fault} needs etcd. For microk8s, choose --fault quorum-loss or one-member.`);
  }

  const kubeadm = platform === "kind" ? " (kubeadm control planes)" : "";
  return {
    platform,
    fault,
    explanation: `Platform: ${platform}${kubeadm}${whyPlatform}\nDisaster: ${fault}${whyFault}`,
  };
}
