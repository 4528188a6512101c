/** Switches a member to etcd's next minor version, for the check `can-be-upgraded`. */
import { readFile } from "node:fs/promises";
import type { Machine, SiteService } from "../../platform-api.ts";
import { commandLineOf } from "../shared.ts";
import type { EtcdMember } from "./member.ts";

const NEXT_VERSION = "/usr/local/bin/etcd-next";
const WITHOUT_FLAGS = "/usr/local/lib/drillbook-without-flags";

/** Matches settings that etcd 3.6 or 3.7 removed (https://etcd.io/docs/v3.7/upgrades/upgrade_3_7/). */
const REMOVED_SETTING_LINES = /^(?:experimental-|enable-v2|proxy).*\n/gm;

/** @returns false if no `ExecStart=` line names the site's etcd, or the machine is a replacement from a base image. */
export async function switchToNextVersion(node: Machine, { configFile, service }: EtcdMember): Promise<boolean> {
  const hasNextVersion = (await node.run(`ls ${NEXT_VERSION} 2>/dev/null || true`)).trim() !== "";
  if (!hasNextVersion) return false;

  const nextCommand = await prepareNextCommand(node, service);
  let isSwitched = false;

  for (const path of service.unitFiles) {
    const unit = await node.read(path);
    const upgradedUnit = replaceProgram(unit, service.command[0] ?? "", nextCommand);
    if (upgradedUnit === unit) continue;

    await node.write(path, upgradedUnit);
    isSwitched = true;
  }
  if (!isSwitched) return false;

  const settings = await node.read(configFile);
  await node.write(configFile, settings.replaceAll(REMOVED_SETTING_LINES, ""));
  return true;
}

/** Replaces the program in a unit's `ExecStart=` lines, also inside the command of `sh -c`. */
export function replaceProgram(unit: string, program: string, command: string): string {
  const programInCommand = new RegExp(String.raw`^(ExecStart=.*?)${RegExp.escape(program)}(?=\s|$|["']$)`, "gm");
  return unit.replaceAll(programInCommand, `$1${command}`);
}

/** Leaves out the site's flags that the next version rejects. A flag that the runbook has added stays. */
async function prepareNextCommand(node: Machine, service: SiteService): Promise<string> {
  const rejected = await findRejectedFlags(node, service);
  if (rejected.length === 0) return NEXT_VERSION;

  // A flag may come from a variable or a shell, so it cannot be cut out of the unit's text.
  await node.write(WITHOUT_FLAGS, await readFile(new URL("without-flags.sh", import.meta.url)), 0o755);
  return `${WITHOUT_FLAGS} ${rejected.join(",")} ${NEXT_VERSION}`;
}

/** Asks the program itself, which parses its flags before it prints its version. */
async function findRejectedFlags(node: Machine, { command }: SiteService): Promise<readonly string[]> {
  const tests = command.flatMap((word, index) => {
    const [, name] = /^--?([a-z][\w-]*)/.exec(word) ?? [];
    if (name === undefined || name === "config-file") return [];

    const nextWord = command[index + 1] ?? "-";
    const flag = nextWord.startsWith("-") ? [word] : [word, nextWord];
    return `${commandLineOf([NEXT_VERSION, "--version", ...flag])} &>/dev/null || echo ${name}`;
  });
  if (tests.length === 0) return [];

  const output = await node.run(tests.join("\n"));
  return output.split("\n").filter(Boolean);
}
