import { createContext, runInContext } from "node:vm";
import { badInput, LIMITS, messageOf } from "../../core/index.ts";

const context = createContext();

/**
 * Runs a synchronous analysis of a file's text. Parsers recurse and regular expressions backtrack, so some texts exhaust
 * the stack or take hours. The timeout of node:vm also interrupts a regular expression.
 * @throws DrillError `usage` in both cases.
 */
export function withinLimits<T>(file: string, analyze: () => T, timeoutMs: number = LIMITS.readMs): T {
  context["analyze"] = analyze;
  try {
    return runInContext("analyze()", context, { timeout: timeoutMs, displayErrors: false }) as T;
  } catch (error) {
    // This error comes from the other context, so it is no instance of our Error.
    if ((error as NodeJS.ErrnoException).code === "ERR_SCRIPT_EXECUTION_TIMEOUT") {
      throw badInput(`${file} was not read within ${timeoutMs / 1000} s. Split it, or shorten its longest commands.`);
    }
    if (error instanceof RangeError) {
      throw badInput(`${file} is too long or too deeply nested (${messageOf(error)}). Simplify it.`);
    }
    throw error;
  }
}
