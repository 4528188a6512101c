/** `npm run record-demo`: records the README's init, failure, fix and pass from two real drills. Needs termtosvg and vim. */
import { mkdirSync, mkdtempDisposableSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { setTimeout } from "node:timers/promises";
import { execa } from "execa";
import { DRILLBOOK, openTerminal } from "../fixtures/helpers/live/real-terminal.ts";

const ROOT = dirname(import.meta.dirname);
const SIZE = { columns: 120, rows: 44 };
const INIT_COMMAND = "drillbook init restore.md --platform etcd --fault quorum-loss --backup none --rto 2m --rpo 0s";
const RUN_COMMAND = "drillbook run restore --rate 30";
const CHOWN_LINE = "   chown -R etcd:etcd /var/lib/etcd\n";
const FIX_COMMAND = `sed -i '/<own-peer-url>/a\\${CHOWN_LINE.trimEnd()}' restore.md`;
/** As an xterm, vim sends queries that termtosvg cannot parse. */
const EDITOR = "vim -u NONE -i NONE -n -N -T vt100";

/** What replaces each `?` of the plan, from the top. The plan lists the hosts as the commands name them: etcd-1 is the last. */
const ANSWERS = [
  "replacement-1",
  "replacement-2",
  "survivor",
  "$PEER_URL",
  "survivor",
  "survivor",
  "each member",
  "each member, parallel: machines",
  "survivor, readOnly: true, retry: 2m",
];
const ESCAPE = "\u001b";

const SECONDS_PER_FRAME = 0.5;
const SECONDS_TO_READ = 8;
const REDRAW_MS = 300;

// Fail now, and not after the drills.
await execa("termtosvg", ["--help"]);

using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-demo-"));
const cwd = join(folder.path, "project");
const stateDir = join(folder.path, "state");

const runbook = readFileSync(join(ROOT, "harness/cli/init/templates/runbook.md"), "utf8");
mkdirSync(cwd);
writeFileSync(join(cwd, "restore.md"), runbook.replace(CHOWN_LINE, ""));

const binDir = join(stateDir, "bin");
mkdirSync(binDir, { recursive: true });
symlinkSync(DRILLBOOK.at(-1) ?? "", join(binDir, "drillbook"));

/** The lines of an asciicast: https://docs.asciinema.org/manual/asciicast/v2/ */
const cast: unknown[] = [{ version: 2, width: SIZE.columns, height: SIZE.rows }];
let seconds = 0;

const path = [binDir, dirname(process.execPath), process.env["PATH"]].join(":");
await using terminal = openTerminal(["env", "-u", "NO_COLOR", "PS1=$ ", "HISTFILE=", "bash", "--norc"], {
  ...SIZE,
  cwd,
  env: { PATH: path, XDG_STATE_HOME: stateDir, VISUAL: EDITOR },
  onOutput: (text) => {
    // Only a new line takes time, which cuts out the waits.
    if (text.includes("\n")) seconds += SECONDS_PER_FRAME;
    cast.push([seconds, "o", asInProject(text)]);
  },
});

await terminal.waitFor("$ ");
terminal.type(`${INIT_COMMAND}\r`);
await terminal.choose("defaults");
await terminal.waitFor("Which version");
terminal.type("\r");
await terminal.waitFor("◇");
await terminal.choose("3");
await terminal.waitFor("What should the drill be called");
terminal.type("\r");

await terminal.waitFor("to answer");
seconds += SECONDS_TO_READ;
await fillInPlan();

await terminal.choose("yes");
await terminal.waitFor("Run the drill now?");
terminal.type("n");
await terminal.waitFor("$ ");

await enter(RUN_COMMAND, /FAILED[^]*help: .*chown/);
seconds += SECONDS_TO_READ;
await enter(FIX_COMMAND, /restore\.md/);
seconds += SECONDS_TO_READ / 2;
await enter(RUN_COMMAND, /PASSED/);

const recorded = JSON.stringify(cast);
if ([ROOT, folder.path].some((directory) => recorded.includes(directory))) {
  throw new Error(`The recording shows a path of this computer:\n${terminal.text()}`);
}

const castFile = join(stateDir, "recording.cast");
writeFileSync(castFile, cast.map((line) => `${JSON.stringify(line)}\n`).join(""));

// The template with a window frame shows bold green as dark grey.
const flags = ["--template", "putty", "--loop-delay", String(SECONDS_TO_READ * 1000)];
await execa("termtosvg", ["render", castFile, join(ROOT, "docs/recording.svg"), ...flags]);

/** Shows the paths of the plan and the docs as in a project that has installed the package. */
function asInProject(text: string): string {
  return text
    .replaceAll(`${cwd}/`, "")
    .replaceAll(relative(cwd, ROOT), "node_modules/drillbook")
    .replaceAll(ROOT, "node_modules/drillbook");
}

async function fillInPlan(): Promise<void> {
  terminal.type(`/^runbook:\rovariables: [ETCDCTL_*]${ESCAPE}`);

  for (const answer of ANSWERS) {
    terminal.type(`/"?"\r3s${answer}${ESCAPE}`);
    // The recording needs vim's redraw of each answer as a frame of its own.
    await setTimeout(REDRAW_MS);
    seconds += SECONDS_PER_FRAME * 2;
  }
  terminal.type(":wq\r");
}

async function enter(command: string, expected: RegExp): Promise<void> {
  terminal.type(`${command}\r`);

  const output = await terminal.waitFor("$ ");
  if (!expected.test(output)) throw new Error(`The output does not match ${expected}:\n${output}`);
}
