import { expect, test } from "vitest";
import { connectionHelpLines } from "./connection-help.ts";

const connectionInfo = {
  nodes: [{ name: "n1", clientUrl: "https://198.18.50.1:2379" }],
  workstation: ["nsenter", "--target=7"],
};

test("the way into the namespaces comes first, and how to take it down last", () => {
  const lines = connectionHelpLines(connectionInfo, ["nsenter", "--target", "42", "--net"], "run-1");
  expect(lines.join("\n")).toContain("nsenter --target 42 --net nsenter --target=7 bash");
  expect(lines.at(-1)).toContain("clean run-1");
});

test("a worker that has ended is not said to be up", () => {
  expect(connectionHelpLines(connectionInfo, null, "run-1").join("\n")).not.toContain("still up");
});
