/** Output for people, shared by the command line and `drillbook/vitest`. */
export { Progress, progressModeOf } from "./progress.ts";
export { suiteText, TerminalReporter } from "./reporter.ts";
export { currentTerminal, printError, truncate, wantsColor, writeText, type Terminal } from "./terminal.ts";
