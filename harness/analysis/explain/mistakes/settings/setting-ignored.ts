import { changedSettings, isSameValue, isWrite, stepsOf, stepsThatSet } from "../../../changes/index.ts";
import { listOf } from "../../../../core/index.ts";
import { hostName } from "../../../../ledger/index.ts";
import type { Diagnosis, FailedRun } from "../../diagnosis.ts";
import { startedMembers, type StartedMember } from "../../facts/members.ts";
import { editsOf, fileOfSetting } from "../../facts/settings.ts";
import type { Mistake } from "../mistake.ts";
import { CONFIGURATION } from "../sources.ts";

export const settingIgnored: Mistake = {
  id: "setting-ignored",
  source: CONFIGURATION,

  find(run) {
    if (run.program !== "etcd" || !run.hasFailed("converged", "acknowledged-writes-kept")) return undefined;

    const diagnoses = startedMembers(run).map((member) => overriddenByFile(run, member) ?? misspelled(run, member));
    return diagnoses.find((diagnosis) => diagnosis !== undefined);
  },
};

function overriddenByFile(run: FailedRun, { before, node, start }: StartedMember): Diagnosis | undefined {
  const { ignoredSettings, settings } = start;
  const names = changedSettings(before?.ignoredSettings ?? {}, ignoredSettings)
    .filter(({ newValue, setting }) => newValue !== undefined && !isSameValue(setting, settings[setting], newValue))
    .map(({ setting }) => setting);
  if (names.length === 0) return undefined;

  const configFile = start.settingFiles.at(-1)?.path;
  const edits = editsOf(run, start, start.startedAtMs).filter((edit) => isWrite(edit) && edit.path !== configFile);
  return {
    summary: `etcd on ${hostName(run.ledger, node)} ignores the new value of ${listOf(names)}.`,
    background: "With a configuration file, etcd ignores all flags and environment variables.",
    steps: stepsOf(edits),
    action: `set ${listOf(names)} outside the configuration file.`,
    fix: `put ${listOf(names.map((name) => `"${name}: ${ignoredSettings[name]}"`))} into ${configFile} instead.`,
  };
}

/** Finds a misspelled setting. etcd silently ignores unknown names in its configuration file. */
function misspelled(run: FailedRun, member: StartedMember): Diagnosis | undefined {
  const { before, node, start } = member;
  const name = Object.keys(start.settings).find((key) => /_|^-/.test(key) && before?.settings[key] === undefined);
  if (name === undefined) return undefined;

  const intended = name
    .toLowerCase()
    .replace(/^(?:etcd_|-+)/, "")
    .replaceAll("_", "-");
  if (isSameValue(intended, start.settings[intended], start.settings[name])) return undefined;

  return {
    summary: `etcd on ${hostName(run.ledger, node)} ignores the unknown setting ${name}.`,
    steps: stepsThatSet(run, start, name),
    action: `wrote ${name} into ${fileOfSetting(start, name)}.`,
    fix: `spell it ${intended}.`,
  };
}
