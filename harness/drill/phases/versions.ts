import { DrillError, hostNameOf, matchesVersion } from "../../core/index.ts";
import { initialMembersOf } from "../../sandbox/store/index.ts";
import type { PhaseContext } from "./stage.ts";

/**
 * Records the versions that the running servers report.
 * @param wanted the versions of `--with`, by program.
 * @throws DrillError `usage` if a server has another version. The run must not carry that label.
 */
export async function recordVersions(
  { cluster, ledger, run }: PhaseContext,
  wanted: Readonly<Record<string, string>> = {},
): Promise<void> {
  for (const { name: node } of initialMembersOf(cluster)) {
    for (const { name, version } of (await cluster.versions?.(node)) ?? []) {
      ledger.record({ kind: "server-version", atMs: run.clock.nowMs(), node, name, version });
      if (matchesVersion(version, wanted[name] ?? version)) continue;

      const message = `${hostNameOf(run, node)} runs ${name} ${version}, not ${wanted[name]}: the platform does not apply that version.`;
      throw new DrillError("usage", "provision", message);
    }
  }
}
