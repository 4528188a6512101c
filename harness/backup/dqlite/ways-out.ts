/** Finds the way out of a damaged dqlite folder. */
import type { FolderView } from "../folder-view.ts";
import type { StoredServer, StoreReport } from "../report.ts";
import { removeCommands, shellWord, type Repair, type WayOut } from "../way-out.ts";
import { CLOSED_SEGMENT_PATTERN } from "./segments.ts";
import { SNAPSHOT_PATTERN } from "./snapshot.ts";

/** Returns one way out if only the settings, or snapshots that the log covers, are damaged. Otherwise none. */
export function dqliteWaysOut(view: FolderView, report: StoreReport): readonly WayOut[] {
  // A snapshot and its .meta share one repair.
  const repairByCommands = new Map<string, Repair>();
  let mayLoseMore = false;

  for (const { file, kind } of report.findings) {
    if (kind === "note") continue;

    const repair = repairOf(file ?? "", view, report);
    if (repair !== undefined) repairByCommands.set(repair.commands.join(), repair);
    else if (kind === "damage") return [];
    else mayLoseMore = true;
  }

  const repairs = [...repairByCommands.values()];
  const nextStep = "Start the member at the address in info.yaml.";
  return [{ repairs, nextStep, keepsUpTo: report.last?.index ?? 0n, lostEntries: 0n, mayLoseMore }];
}

function repairOf(file: string, view: FolderView, report: StoreReport): Repair | undefined {
  if (report.servers.length === 0) return undefined;
  if (file === "cluster.yaml") return writeClusterYaml(report);
  if (file === "info.yaml") return writeInfoYaml(report);
  return removeSnapshot(file, view, report);
}

function writeClusterYaml({ servers }: StoreReport): Repair {
  return {
    name: "write-cluster-yaml",
    explanation: "The log lists the members for cluster.yaml.",
    commands: [writeCommand("cluster.yaml", `[${servers.map(yamlOf).join(", ")}]`)],
  };
}

function writeInfoYaml({ identity, servers }: StoreReport): Repair {
  const member = servers.length === 1 ? servers[0] : servers.find(({ id }) => id === identity.memberId);
  if (member !== undefined) {
    return {
      name: "write-info-yaml",
      explanation: "The log has this member's ID and address for info.yaml.",
      commands: [writeCommand("info.yaml", yamlOf(member))],
    };
  }

  const choices = servers.map(({ address, id }) => `MEMBER_ID=${id} MEMBER_ADDRESS=${shellWord(address)}`);
  return {
    name: "write-info-yaml",
    explanation: `The folder does not say whose it is. Set this member's variables: ${choices.join(" or ")}`,
    commands: [`printf '{ID: %s, Address: "%s"}\\n' "\${MEMBER_ID:?}" "\${MEMBER_ADDRESS:?}" >info.yaml`],
  };
}

function removeSnapshot(file: string, view: FolderView, { last }: StoreReport): Repair | undefined {
  const names = view.files.map(({ name }) => name);
  const index = SNAPSHOT_PATTERN.exec(file)?.[2];
  // Without a closed segment, the indexes of the log are not known.
  const hasIndexes = names.some((name) => CLOSED_SEGMENT_PATTERN.test(name));
  if (index === undefined || !hasIndexes || BigInt(index) > (last?.index ?? 0n)) return undefined;

  const snapshot = file.replace(/\.meta$/, "");
  return {
    name: "remove-snapshot",
    explanation: `The log covers ${snapshot}.`,
    commands: removeCommands(names.filter((name) => name === snapshot || name === `${snapshot}.meta`)),
  };
}

function yamlOf({ address, id }: StoredServer): string {
  return `{ID: ${id}, Address: ${JSON.stringify(address)}}`;
}

function writeCommand(file: string, line: string): string {
  return `printf '%s\\n' ${shellWord(line)} >${file}`;
}
