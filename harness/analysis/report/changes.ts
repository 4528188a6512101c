/** Lays the change log out as a diff. */
import { listOf, unique } from "../../core/index.ts";
import type { HostNames } from "../../ledger/index.ts";
import type { Change, DrillResult } from "../judge/index.ts";

interface DiffLine {
  readonly effect: Change["effect"];
  readonly text: string;
}

const SIGN_BY_EFFECT = { added: "+", removed: "-", changed: "~", none: "=" };
const MAX_LINES = 40;

/** The same change on several machines is one line. */
export function diffLines(changes: readonly Change[], hostNames: HostNames): readonly DiffLine[] {
  const groups = Map.groupBy(changes, (change) => change.effect + describe(change));

  const lines = [...groups.values()].flatMap((group) => {
    const nodes = unique(group.flatMap(({ node }) => node ?? []));
    const hosts = nodes.map((node) => hostNames.get(node) ?? node).toSorted();
    const location = hosts.length === 0 ? "" : `${hosts.join(", ")}: `;
    return group.slice(0, 1).map((change) => ({
      effect: change.effect,
      text: `${SIGN_BY_EFFECT[change.effect]} ${location}${describe(change)}`,
    }));
  });

  if (lines.length <= MAX_LINES) return lines;
  return [
    ...lines.slice(0, MAX_LINES),
    { effect: "none", text: `  and ${lines.length - MAX_LINES} more, in result.json` },
  ];
}

function describe({ detail, name, otherLines }: Change): string {
  if (otherLines === undefined) return `${name} (${detail})`;

  const lines = otherLines.length === 1 ? "line" : "one of the lines";
  return `${name} (${detail}; possibly caused by ${lines} ${otherLines.join(", ")})`;
}

/** Each line of the runbook that has changed something, followed by its changes. */
export function diffOfSteps({ runbook }: DrillResult, hostNames: HostNames): readonly string[] {
  const steps = runbook?.steps.filter(({ changes }) => changes !== undefined) ?? [];
  const stepsByLine = Map.groupBy(steps, ({ file, id, line }) => `${file ?? runbook?.file}:${line}  ${id}`);

  return [...stepsByLine].flatMap(([heading, turns]) => {
    const lines = diffLines(
      turns.flatMap(({ changes = [] }) => changes),
      hostNames,
    );
    return [heading, ...lines.map(({ text }) => `  ${text}`)];
  });
}

/** The heading of `lastingChanges` in the reports. */
export const LASTING_CHANGES_TITLE = "Files and settings that the runbook left changed";

/** What a runbook that has passed leaves different. */
export function lastingChanges({ changeLog, outcome }: DrillResult): readonly Change[] {
  return outcome === "passed" ? (changeLog?.lasting ?? []) : [];
}

export function gapNote({ changeLog }: DrillResult): string | null {
  if (changeLog === undefined || changeLog.gaps.length === 0) return null;
  return `Drillbook could not record some changes, so it cannot trace them to a runbook line: ${listOf(changeLog.gaps)}.`;
}
