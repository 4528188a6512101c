/** Output for people, shared by the command line and `drillbook/vitest`. */
export { suiteText, TerminalReporter } from "./reporter.ts";
export {
  currentTerminal,
  printError,
  requireInteractive,
  truncate,
  wantsColor,
  writeText,
  type InteractiveTerminal,
  type Terminal,
} from "./terminal.ts";
export { annotateFailures, isOnGitHub, toAnnotation } from "./annotations.ts";
