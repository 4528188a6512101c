import { existsSync, readFileSync } from "node:fs";
import { arch, availableParallelism, hostname, release, totalmem, type } from "node:os";
import { parseEnv } from "node:util";
import { drillbookVersion } from "../../core/index.ts";
import type { EnvironmentRecord, ProgramRecord } from "../../ledger/index.ts";
import type { ResolvedProgram } from "../../sandbox/programs/index.ts";
import type { StartPayload } from "./messages.ts";

/** Describes the host, the programs and the node image for the ledger header. */
export function environmentRecord(
  {
    baseImage,
    image,
    packages = [],
    programs,
    snaps = [],
  }: Pick<StartPayload, "baseImage" | "image" | "packages" | "programs" | "snaps">,
  isolationInfo: Pick<EnvironmentRecord, "isolation" | "absentCapabilities">,
): EnvironmentRecord {
  const snapRecords = snaps.map(({ name, sha256, version }) => ({ name, version, source: "file", sha256 }));

  return {
    drillbook: drillbookVersion(),
    host: process.env["DRILLBOOK_HOST_NAME"] || hostname(),
    node: process.versions.node,
    os: operatingSystem(),
    kernel: release(),
    arch: arch(),
    cpus: availableParallelism(),
    memoryBytes: totalmem(),
    ...isolationInfo,
    // The records have no paths, so that the host's paths stay out of the ledger.
    programs: [...programRecords(programs), ...snapRecords, ...(image === null ? [] : [image])],
    ...(baseImage && { baseImage: { name: baseImage.name, os: baseImage.os, id: baseImage.id } }),
    ...(packages.length > 0 && { packages }),
  };
}

/** Lists the programs and their libraries for the ledger, each name once. */
function programRecords(programs: readonly ResolvedProgram[]): readonly ProgramRecord[] {
  const records = programs.flatMap(({ name, version, source, sha256, libraries }) => [
    { name, version, source, sha256 },
    ...libraries.map((library) => ({ name: library.name, version: library.version, source, sha256: library.sha256 })),
  ]);
  return records.filter((record, index) => index === records.findIndex(({ name }) => name === record.name));
}

/** Returns the distribution's name from os-release(5), or else the kernel's name. */
function operatingSystem(): string {
  const text = existsSync("/etc/os-release") ? readFileSync("/etc/os-release", "utf8") : "";
  return parseEnv(text)["PRETTY_NAME"] || type();
}
