/** Changed settings of Kubernetes' components. Without its configuration, kubeadm writes its defaults over them. */
import { listOf } from "../../../core/index.ts";
import { entriesOf, type EntryOf } from "../../../ledger/index.ts";
import { stepsThatEdited } from "../file-history.ts";
import type { RecordedRun } from "../recorded-run.ts";
import { changedSettings } from "../settings.ts";
import { describeValues, sideEffectOf } from "./bad-settings.ts";
import { onHost, type Difference } from "./difference.ts";
import { comparedMachines, isWorker } from "./machines.ts";

type Component = EntryOf<"component-settings">;

export function* componentDifferences(run: RecordedRun): Generator<Difference> {
  const { after = [], before = [] } = Object.groupBy(entriesOf(run.ledger, "component-settings"), ({ when }) => when);

  for (const old of before) {
    const now = after.find(({ component, node }) => component === old.component && node === old.node);
    if (now !== undefined) yield* differencesOfComponent(old, now, run);
    else if (isStillExpected(old, run)) yield notCompared(old, run);
  }
}

/** False for a member that the recovery has removed, and if the drill ended before it read the machines again. */
function isStillExpected({ node }: Component, run: RecordedRun): boolean {
  const machines = comparedMachines(run);
  if (isWorker(node, run.ledger)) return machines.length > 0;

  return machines.some((machine) => machine.node === node && machine.role === "member");
}

/** Not necessarily a side effect: the component may now read another file. */
function notCompared(old: Component, run: RecordedRun): Difference {
  const { component, node, path } = old;
  const text = onHost(run, node, `${component}'s settings were not compared, since ${path} is missing or invalid`);
  const steps = stepsThatEdited(run, { node, path });

  return { kind: "component-setting", name: component, node, path, text, isHarmful: false, steps };
}

/** One difference for each side effect, and one note for all other changes. */
function* differencesOfComponent(old: Component, now: Component, run: RecordedRun): Generator<Difference> {
  const { component, node, path } = now;
  const common = { kind: "component-setting", node, path, steps: stepsThatEdited(run, { node, path }) } as const;
  const harmless: string[] = [];

  for (const change of changedSettings(old.settings, now.settings)) {
    const sideEffect = sideEffectOf(change);
    if (sideEffect === undefined) {
      harmless.push(change.setting);
      continue;
    }

    const text = onHost(run, node, `${component}'s ${describeValues(change)}, so ${sideEffect}`);
    yield { ...common, name: change.setting, text, isHarmful: true };
  }

  if (harmless.length > 0) {
    const text = onHost(run, node, `${component} has changed settings: ${listOf(harmless)}`);
    yield { ...common, name: component, text, isHarmful: false };
  }
}
