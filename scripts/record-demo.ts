/** `npm run record-demo`: records the README's failure, fix and pass from two real drills. Needs termtosvg. */
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { CHOWN_LINE, createProject } from "../fixtures/debug/project.ts";
import { DRILLBOOK, openTerminal } from "../fixtures/live/real-terminal.ts";

const ROOT = dirname(import.meta.dirname);
const SIZE = { columns: 120, rows: 34 };
const RUN_COMMAND = "drillbook run restore --seed 1 --rate 30";
const FIX_COMMAND = `sed -i '/--mark-compacted/a ${CHOWN_LINE.trim()}' restore.md`;
const SECONDS_PER_FRAME = 0.5;
const SECONDS_TO_READ = 8;

// Fail now, and not after the drills.
await execa("termtosvg", ["--help"]);

using project = createProject();
project.edit("restore.md", CHOWN_LINE, "");

const binDir = join(project.stateDir, "bin");
mkdirSync(binDir, { recursive: true });
symlinkSync(DRILLBOOK.at(-1) ?? "", join(binDir, "drillbook"));

/** The lines of an asciicast: https://docs.asciinema.org/manual/asciicast/v2/ */
const cast: unknown[] = [{ version: 2, width: SIZE.columns, height: SIZE.rows }];
let seconds = 0;

const path = [binDir, dirname(process.execPath), process.env["PATH"]].join(":");
await using terminal = openTerminal(["env", "-u", "NO_COLOR", "PS1=$ ", "HISTFILE=", "bash", "--norc"], {
  ...SIZE,
  cwd: project.cwd,
  env: { PATH: path, XDG_STATE_HOME: project.stateDir },
  onOutput: (text) => {
    // Only a new line takes time, which cuts out the waits.
    if (text.includes("\n")) seconds += SECONDS_PER_FRAME;
    cast.push([seconds, "o", text]);
  },
});

await terminal.waitFor("$ ");
await enter(RUN_COMMAND, /FAILED[^]*help: .*chown/);
seconds += SECONDS_TO_READ;
await enter(FIX_COMMAND, /restore\.md/);
seconds += SECONDS_TO_READ / 2;
await enter(RUN_COMMAND, /PASSED/);

if ([ROOT, dirname(project.cwd)].some((folder) => terminal.text().includes(folder))) {
  throw new Error(`The recording shows a path of this computer:\n${terminal.text()}`);
}

const castFile = join(project.stateDir, "recording.cast");
writeFileSync(castFile, cast.map((line) => `${JSON.stringify(line)}\n`).join(""));

// The template with a window frame shows bold green as dark grey.
const flags = ["--template", "putty", "--loop-delay", String(SECONDS_TO_READ * 1000)];
await execa("termtosvg", ["render", castFile, join(ROOT, "docs/recording.svg"), ...flags]);

async function enter(command: string, expected: RegExp): Promise<void> {
  terminal.type(`${command}\r`);

  const output = await terminal.waitFor("$ ");
  if (!expected.test(output)) throw new Error(`The output does not match ${expected}:\n${output}`);
}
