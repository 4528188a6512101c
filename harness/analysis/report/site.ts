/** Where the drill's machines differed from the user's site. */
import { formatBytes, formatProbed, listOf, matchesVersion, MAX_GIGABYTES } from "../../core/index.ts";
import { figuresOf, type DrillResult } from "../judge/index.ts";
import { entriesOf, listHosts, type DrillSpec, type Ledger } from "../../ledger/index.ts";

/** etcd's file is up to this much larger than the size that etcd reports (`DefaultAllocSize` in bbolt). */
const PREALLOCATED_BYTES = 16 * 2 ** 20;

export function describeSiteGaps(ledger: Ledger): readonly string[] {
  const stubs = entriesOf(ledger, "stub-ran").map(({ name }) => name);
  const notApplied = [...otherVersionsOf(ledger), ...(ledger.header.spec.notApplied ?? [])];

  const sentences: string[] = [];
  if (stubs.length > 0) sentences.push(`A stub that does nothing replaced ${listOf(stubs)}.`);
  if (notApplied.length > 0) sentences.push(`These parts of your site were not applied: ${notApplied.join("; ")}.`);
  return sentences;
}

/** Says if the smallest database of these runs was smaller than that of the user's site, and how to correct that. */
export function describeSmallerDatabase(spec: DrillSpec, results: readonly DrillResult[]): readonly string[] {
  const { generatedBytes, siteDatabaseBytes } = spec;
  const sizes = results.flatMap((result) => figuresOf(result).conditions.dataBytes ?? []);
  if (siteDatabaseBytes === undefined || sizes.length === 0) return [];

  const testedBytes = Math.min(...sizes);
  if (testedBytes + PREALLOCATED_BYTES >= siteDatabaseBytes) return [];

  const sentence = `Your site records a database of ${formatBytes(siteDatabaseBytes)}, but the drill had only ${formatBytes(testedBytes)} before the fault.`;
  const gigabytes = Math.ceil(siteDatabaseBytes / 1e6) / 1000;
  const canGenerate = generatedBytes !== undefined && gigabytes <= MAX_GIGABYTES;
  return [canGenerate ? `${sentence} To test your size, pass --size ${gigabytes}.` : sentence];
}

/** What production hosts may have, and a site does not say. */
export function describeLimitsOfSites(ledger: Ledger): readonly string[] {
  const { spec } = ledger.header;
  if (spec.hasOwnSite !== true || spec.application !== undefined) return [];
  if (entriesOf(ledger, "install").length > 0) {
    return [
      "The machines were freshly installed, so they lack whatever has changed on your servers since their install.",
    ];
  }

  return [
    "Drillbook does not reproduce your etcd authentication, your firewall rules, or any programs and mounts that your site doesn't list.",
  ];
}

/** E.g. "etcd 3.6.14, default configuration, single host". */
export function describeEnvironment({ header }: Ledger, { serverVersions = [] }: DrillResult): string {
  const parts = serverVersions.map(({ name, version }) => `${name} ${version}`);
  if (header.spec.hasOwnSite === false) parts.push("default configuration");

  return [...parts, "single host"].join(", ");
}

export function describeAutomaticRestarts(ledger: Ledger): readonly string[] {
  const beforeRunbook = entriesOf(ledger, "own-restart").filter(
    ({ hasHealed, isExpected }) => !hasHealed || isExpected,
  );

  return beforeRunbook.map(({ atMs, hasResetStartLimit, nodes, sinceMs }) => {
    const wait = formatProbed(atMs - sinceMs);
    const sentence = `${wait} of the recovery time was spent before the runbook started, waiting for systemd to restart ${listHosts(ledger, nodes)} (Restart=).`;
    if (!hasResetStartLimit) return sentence;

    return `${sentence} Drillbook then reset the unit's start limit instead of waiting for it to expire.`;
  });
}

/** Says which members would have stayed down after a reboot, whatever the runbook does. */
export function describeStartsAfterReboot(ledger: Ledger): readonly string[] {
  const restarts = entriesOf(ledger, "restart").filter(({ startedByHarness }) => startedByHarness !== undefined);

  return [...Map.groupBy(restarts, ({ startedByHarness }) => startedByHarness)].map(([service, ofService]) => {
    const nodes = ofService.flatMap(({ node }) => node ?? []);
    return `${service} would not have started by itself after the reboot of ${listHosts(ledger, nodes)}, so Drillbook started it. Its unit was not enabled before the fault either, which requires WantedBy= under [Install].`;
  });
}

/** The site's versions that the servers did not have. */
function otherVersionsOf(ledger: Ledger): readonly string[] {
  const servers = entriesOf(ledger, "server-version");

  return Object.entries(ledger.header.spec.siteVersions ?? {}).flatMap(([name, wanted]) => {
    const other = servers.find((server) => server.name === name && !matchesVersion(server.version, wanted));
    return other === undefined ? [] : `${name} ${wanted} (${other.version} ran)`;
  });
}
