/** Changed settings of Kubernetes' components. Without its configuration, kubeadm writes its defaults over them. */
import { listOf, unique } from "../../core/index.ts";
import type { EntryOf } from "../../ledger/index.ts";
import type { Evidence } from "../evidence.ts";
import { describeValues, harmOf, type ChangedValue } from "./bad-settings.ts";
import type { Difference } from "./difference.ts";
import { changesOn, stepsOf, stepsThatWrote } from "./steps.ts";

type Component = EntryOf<"component-settings">;

export function* componentDifferences(evidence: Evidence): Generator<Difference> {
  const { after = [], before = [] } = Object.groupBy(evidence.all("component-settings"), ({ when }) => when);

  for (const old of before) {
    const now = after.find(({ component, node }) => component === old.component && node === old.node);
    if (now !== undefined) yield* differencesOfComponent(old, now, evidence);
    else if (isStillExpected(old, evidence)) yield notCompared(old, evidence);
  }
}

/** False for a member that the recovery has removed, and if the drill ended before it read the machines again. */
function isStillExpected({ node }: Component, { all }: Evidence): boolean {
  const { after = [], before = [] } = Object.groupBy(all("machine-state"), ({ when }) => when);
  const isWorker = before.every((machine) => machine.node !== node);

  return isWorker ? after.length > 0 : after.some((machine) => machine.node === node);
}

/** No proof of harm: the component may now read another file. */
function notCompared(old: Component, evidence: Evidence): Difference {
  const { component, node, path } = old;
  const text = `${node}: ${component}'s settings were not compared, since ${path} is missing or invalid`;
  const steps = stepsThatEdited(old, evidence);

  return { kind: "component-setting", name: component, node, path, text, isHarmful: false, steps };
}

/** One difference for each harm, and one note for all other changes. */
function* differencesOfComponent(old: Component, now: Component, evidence: Evidence): Generator<Difference> {
  const { component, node, path } = now;
  const common = { kind: "component-setting", node, path, steps: stepsThatEdited(now, evidence) } as const;
  const harmless: string[] = [];

  for (const change of changedValues(old, now)) {
    const harm = harmOf(change);
    if (harm === undefined) {
      harmless.push(change.setting);
      continue;
    }

    const text = `${node}: ${component}'s ${describeValues(change)}: ${harm}`;
    yield { ...common, name: change.setting, text, isHarmful: true };
  }

  if (harmless.length > 0) {
    const text = `${node}: ${component} has changed settings: ${listOf(harmless)}`;
    yield { ...common, name: component, text, isHarmful: false };
  }
}

function changedValues(old: Component, now: Component): readonly ChangedValue[] {
  return unique([...Object.keys(old.settings), ...Object.keys(now.settings)])
    .map((setting) => ({ setting, oldValue: old.settings[setting], newValue: now.settings[setting] }))
    .filter(({ newValue, oldValue }) => newValue !== oldValue);
}

/**
 * Each step that gave the file new contents: the change log cannot tell which of them set what. Runbooks move a
 * manifest away and back to restart its pod, and may edit it meanwhile.
 */
function stepsThatEdited({ node, path }: Component, evidence: Evidence): Difference["steps"] {
  const changes = changesOn(node, evidence);
  const otherPlaces = changes.flatMap((change) => (change.path === path ? (change.from ?? []) : []));
  const places = new Set([path, ...otherPlaces]);

  const edits = changes.filter((edit) => places.has(edit.path) && ["created", "rewritten"].includes(edit.change));
  return edits.length > 0 ? stepsOf(edits) : stepsThatWrote(node, path, evidence);
}
