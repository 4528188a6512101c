import { expect, test } from "vitest";
import { blocksOf } from "../index.ts";
import { whyNotDrillable } from "./index.ts";

test.each([
  ["systemctl stop k3s", "k3s"],
  ["talosctl bootstrap", "Talos"],
  ["ssh k3s-old true", undefined],
  ["echo we have left k3s # and talosctl too", undefined],
])("takes %j for a command of %s", (command, product) => {
  const blocks = blocksOf(`# Our k3s\n\`\`\`sh\n${command}\n\`\`\`\n`, "r.md");

  expect(whyNotDrillable({ file: "r.md", blocks, code: undefined })?.subject).toBe(product);
});
