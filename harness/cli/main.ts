/** Entry point, imported by drillbook.js. */
import { runCommandLine } from "./command-line.ts";
import { processTerminal, writeText } from "./terminal.ts";

// A closed pipe or terminal must not abort a drill.
for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});

const exitCode = await runCommandLine(process.argv.slice(2), processTerminal());
await writeText(process.stdout, "");
await writeText(process.stderr, "");
// Open handles must not delay the exit.
process.exit(exitCode);
