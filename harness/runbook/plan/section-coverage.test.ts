import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { sectionCoverage } from "../index.ts";

const sh = (text: string): string => `\n\n\`\`\`sh\n${text}\n\`\`\`\n\n`;

test("lists each section with commands of its own, and whether the plan runs it", () => {
  const text = `${sh("id")}# Page\n\nAsk first.\n\n## Leader${sh("sync")}### Verify${sh("date")}## Followers\n\n### Verify${sh("pwd")}`;
  const steps = [
    { block: "id", on: "n1" },
    { block: "sync", on: "n1" },
    { block: "date", skip: "only a dashboard" },
  ];

  const sections = sectionCoverage(sourceOf(text, { steps, skip: { Followers: "not drilled" } }));

  expect(sections).toMatchObject([
    { anchor: "top", headings: [], isRun: true },
    { anchor: "leader", headings: ["Page", "Leader"], isRun: true },
    { anchor: "verify", isRun: false },
    { anchor: "verify-1", headings: ["Page", "Followers", "Verify"], isRun: false },
  ]);
});
