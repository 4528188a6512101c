/** Tells whether a script has a way around a call, besides the branches that contain the call. */
import { isFailureIgnored, mayFail } from "../commands/failure.ts";
import type { ProgramCall } from "../commands/list-calls.ts";
import type { Snippet } from "../commands/snippet.ts";
import type { Dependency } from "./dependency.ts";

/** Whether the code can skip the call that needs the dependency, and still succeed. */
export function isGuarded({ name }: Dependency, call: ProgramCall, snippet: Snippet): boolean {
  return followsOptionalCommand(call, snippet) || mayLeaveEarly(name, call, snippet);
}

/** In `systemctl is-active agent && agent flush`, the second command may never run. */
function followsOptionalCommand(call: ProgramCall, { calls, form }: Snippet): boolean {
  const nodes = [...call.parents, call.node];
  const followsCommand = call.parents.some(
    (parent, index) => parent.type === "AndOr" && parent.commands[0] !== nodes[index + 1],
  );
  return followsCommand && isFailureIgnored(call, calls, form === "markdown");
}

/** Whether an earlier command tests for the name and then leaves, as in `command -v notify || return`. */
function mayLeaveEarly(name: string, call: ProgramCall, { calls }: Snippet): boolean {
  const earlier = calls.slice(0, calls.indexOf(call));
  const spellings = [name, name.replace(/\.service$/, "")];
  const testIndex = earlier.findIndex(
    (other) => spellings.some((spelling) => other.text.includes(spelling)) && isCondition(other),
  );

  return testIndex >= 0 && earlier.slice(testIndex).some(leavesWithoutError);
}

function isCondition(call: ProgramCall): boolean {
  return mayFail(call) || call.parents.some(({ type }) => type === "AndOr");
}

function leavesWithoutError({ isCertain, words: [program = "", exitCode = "0"] }: ProgramCall): boolean {
  const leaves = ["return", "continue", "break"].includes(program) || (program === "exit" && exitCode === "0");
  return leaves && !isCertain;
}
