import { readFileSync } from "node:fs";
import { arch, availableParallelism, release, totalmem, type } from "node:os";
import type { EnvironmentRecord, ProgramRecord } from "../ledger/index.ts";
import type { ResolvedProgram } from "../tools/index.ts";
import type { Start } from "./messages.ts";
import { drillbookVersion } from "./version.ts";

/** Describes the host, the programs and the node image for the ledger header. */
export function environmentRecord(
  { image, programs }: Pick<Start, "image" | "programs">,
  isolated: Pick<EnvironmentRecord, "isolation" | "absentCapabilities">,
): EnvironmentRecord {
  return {
    drillbook: drillbookVersion(),
    node: process.versions.node,
    os: operatingSystem(),
    kernel: release(),
    arch: arch(),
    cpus: availableParallelism(),
    memoryBytes: totalmem(),
    ...isolated,
    // Keeps host paths out of the ledger.
    programs: [...programsOnRecord(programs), ...(image === null ? [] : [image])],
  };
}

/** Includes their libraries. */
function programsOnRecord(programs: readonly ResolvedProgram[]): readonly ProgramRecord[] {
  const records = programs.flatMap(({ name, version, source, sha256, libraries }) => [
    { name, version, source, sha256 },
    ...libraries.map((library) => ({ name: library.name, version: library.version, source, sha256: library.sha256 })),
  ]);
  return records.filter((record, at) => at === records.findIndex(({ name }) => name === record.name));
}

/** From os-release(5), else the kernel name. */
function operatingSystem(): string {
  try {
    const name = /^PRETTY_NAME="?([^"\n]*)"?$/m.exec(readFileSync("/etc/os-release", "utf8"))?.[1];
    if (name !== undefined && name !== "") return name;
  } catch {
    // No os-release file.
  }
  return type();
}
