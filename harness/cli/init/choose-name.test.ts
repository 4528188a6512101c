import { expect, test } from "vitest";
import { suggestName } from "./choose-name.ts";

test.for([
  { titles: ["Réparer la mémoire (v3)"], name: "reparer-la-memoire-v3" },
  { titles: ["恢复"], name: "recovery" },
  { titles: ["What to do when the second data centre is gone"], name: "what-to-do-when-the-second" },
  { titles: ["platform-operations-handbook.disk-full", "disk-full"], name: "disk-full" },
  { titles: ["Restore"], name: "restore-3" },
])("suggests $name for $titles", ({ name, titles }) => {
  expect(suggestName(titles, (candidate) => ["restore", "restore-2"].includes(candidate))).toBe(name);
});
