import { expect, test } from "vitest";
import { connectionHelpLines } from "./connection-help.ts";

const connectionInfo = {
  nodes: [{ name: "n1", clientUrl: "https://198.18.50.1:2379" }],
  workstation: ["nsenter", "--target=7"],
};

test("prints how to enter a kept cluster and how to remove it", () => {
  const lines = connectionHelpLines(connectionInfo, ["nsenter", "--target", "42", "--net"], "run-1");
  expect(lines.join("\n")).toContain("nsenter --target 42 --net nsenter --target=7 bash");
  expect(lines.at(-1)).toContain("clean run-1");
});

test("does not report a kept cluster as up if its worker has ended", () => {
  expect(connectionHelpLines(connectionInfo, null, "run-1").join("\n")).not.toContain("still up");
});
