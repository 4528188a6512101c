import { entriesOf, type Ledger } from "../ledger/index.ts";

/** Names each thing that the machines never had, and without which the runbook has gone on. */
export function describeLacks(ledger: Ledger): readonly string[] {
  return entriesOf(ledger, "lack")
    .filter(({ effect }) => effect === "went-on")
    .map(
      ({ file, line, name, need }) =>
        `${file}:${line} went on without the ${need} "${name}": correct that line, or add it to the site.`,
    );
}
