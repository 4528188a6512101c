/** The piece of `site.yaml` that supplies what the machines were missing before the fault. */
import { unique } from "../../core/index.ts";
import { entriesOf, type Ledger, type SiteEntry } from "../../ledger/index.ts";

const INTRODUCTION =
  "If your real hosts have what is missing, add the lines below to site.yaml, or merge them into the keys that it already has. Otherwise, correct the runbook.";

const REMARKS: Readonly<Partial<Record<SiteEntry["key"], string>>> = {
  stubs: 'A stub succeeds and does nothing. To test the real thing, add its files to the hosts, or use "packages".',
  packages: "The runbook uses the output of these programs, so a stub won't do. Check the packages' names in Debian.",
  users: 'Give a user "sudo: true" if the user may use sudo.',
};

/** One line of YAML for each key. */
export function siteYamlOf(ledger: Ledger): readonly string[] {
  return [...entriesByKey(ledger)].map(([key, entries]) => {
    const values = unique(entries.map(({ value }) => value)).join(", ");
    return key === "users" || key === "variables" ? `${key}: { ${values} }` : `${key}: [${values}]`;
  });
}

/** The sentences that precede those lines. */
export function introduceSiteYaml(ledger: Ledger): readonly string[] {
  const keys = [...entriesByKey(ledger).keys()];
  return keys.length === 0 ? [] : [INTRODUCTION, ...keys.flatMap((key) => REMARKS[key] ?? [])];
}

function entriesByKey(ledger: Ledger): ReadonlyMap<SiteEntry["key"], readonly SiteEntry[]> {
  const entries = entriesOf(ledger, "missing-dependency").flatMap(({ siteEntry }) => siteEntry ?? []);
  return Map.groupBy(entries, ({ key }) => key);
}
