/** Units that no longer start or work, and safeguards that the member's unit has lost. */
import { changesContents, changesOn, stepsOf } from "../file-history.ts";
import type { RecordedRun } from "../recorded-run.ts";
import { hasTimerElapsed, stepsThatChangedUnit, stepsThatStoppedUnit } from "../units.ts";
import { unitsDownAfterBoot } from "./after-boot.ts";
import { onHost, type ComparedMachine, type Difference } from "./difference.ts";
import { serviceDifferences } from "./services.ts";

const ENABLING_LINK = /\.(?:wants|requires)\//;

export function* unitDifferences(machine: ComparedMachine, run: RecordedRun): Generator<Difference> {
  const { node, role } = machine;
  const differences = [
    ...disabledUnits(machine, run),
    ...stoppedTimers(machine, run),
    ...serviceDifferences(machine, run),
    ...unitsDownAfterBoot(machine, run),
  ];
  const retiredUnits = role === "former-member" ? memberUnitsOf(run) : [];
  yield* differences.filter(({ name }) => !retiredUnits.includes(name));

  if (role !== "member") return;

  for (const { isHarmful, name, text } of changedUnitSettings(machine)) {
    const steps = stepsThatChangedUnit(run, node);
    yield { kind: "unit-setting", name, node, text: onHost(run, node, text), isHarmful, steps };
  }
}

/** A member without a service of its own is a static pod, which the kubelet runs. */
function memberUnitsOf({ ledger }: RecordedRun): readonly string[] {
  const { memberServices = ["kubelet"] } = ledger.header.spec;
  return memberServices.map((service) => `${service}.service`);
}

function* disabledUnits({ before, node, now }: ComparedMachine, run: RecordedRun): Generator<Difference> {
  for (const unit of before?.enabledUnits ?? []) {
    if (now.enabledUnits.includes(unit)) continue;

    // Disabling removes a link, and masking makes one. A step may also have removed the unit's file.
    const changes = changesOn(run, node)
      .filter((change) => changesContents(change) && (change.from ?? change.path).endsWith(`/${unit}`))
      .filter(
        ({ after, change, path }) =>
          after === undefined || change === "moved" || (after.type === "link" && !ENABLING_LINK.test(path)),
      );
    const removal = changes.findLast((change) => change.before?.type === "file");
    const path = removal?.from ?? removal?.path;

    const text = onHost(run, node, `${unit} no longer starts at boot`);
    yield { kind: "unit-disabled", name: unit, node, path, text, isHarmful: true, steps: stepsOf(changes.slice(-1)) };
  }
}

function* stoppedTimers({ before, node, now }: ComparedMachine, run: RecordedRun): Generator<Difference> {
  for (const timer of before?.activeTimers ?? []) {
    if (now.activeTimers?.includes(timer) || hasTimerElapsed(run, node, timer)) continue;

    const steps = stepsThatStoppedUnit(run, { node, unit: timer, atMs: now.atMs });
    const text = onHost(run, node, `${timer} is left stopped`);
    yield { kind: "unit-stopped", name: timer, node, text, isHarmful: true, steps };
  }
}

function* changedUnitSettings({
  models,
  now,
}: ComparedMachine): Generator<Pick<Difference, "isHarmful" | "name" | "text">> {
  for (const limit of now.limits ?? []) {
    if (models.some((state) => state.limits?.includes(limit))) continue;

    const [name = "", value] = limit.replace("USec", "Sec").split("=");
    yield { name, text: `the member's unit now has ${name}=${value}`, isHarmful: true };
  }

  const old = models.find((state) => state.user !== null);
  if (old === undefined) return;

  if (now.user !== null && now.user !== old.user) {
    yield {
      name: "user",
      text: `the member ran as ${old.user} before the fault, but now runs as ${now.user}`,
      isHarmful: now.user === "root",
    };
  }
  if (old.isRestarted && !now.isRestarted) {
    yield { name: "Restart", text: "systemd no longer restarts the member after a crash", isHarmful: true };
  }
}
