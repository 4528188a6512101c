/** docs/reference/microk8s-variants.md has every variant of the runbook for MicroK8s that is drilled, with the outcome that its scenario declares. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { listScenariosIn } from "../../harness/cli/catalogue.ts";
import { loadScenario } from "../../harness/cli/load-scenario.ts";
import { drillName, type Drill } from "../../harness/drill/index.ts";

/** As the table says it. */
function declaredWords({ expected }: Drill): string {
  return expected.kind === "passed" ? "passes" : `fails: ${expected.docsHeading}`;
}

test("the table has each variant once, with its expected outcome", async () => {
  const drills = await Promise.all(
    listScenariosIn()
      .filter(({ id }) => /^microk8s-(?!api-)/.test(id))
      .map(loadScenario),
  );
  const page = readFileSync(new URL("../../docs/reference/microk8s-variants.md", import.meta.url), "utf8");
  const rows = page.split("\n").flatMap((line) => {
    const [, name, declared] = /^\| `(microk8s-[^`]+)` \| ([^|]+) \| [^|]+ \|$/.exec(line) ?? [];
    return name === undefined ? [] : [`${name}: ${declared}`];
  });
  expect(rows.toSorted()).toEqual(
    drills
      .flat()
      .map((drill) => `${drillName(drill)}: ${declaredWords(drill)}`)
      .toSorted(),
  );
});
