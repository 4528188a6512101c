import { expect, test } from "vitest";
import { authenticationChange } from "./contents.ts";

const ON = { isEnabled: true, revision: "5" };
const OFF = { isEnabled: false, revision: "6" };

test.for([
  { event: "it is switched off", before: ON, after: OFF, change: "removed" },
  { event: "it is switched on", before: OFF, after: ON, change: "added" },
  { event: "a user or a role changes", before: ON, after: { ...ON, revision: "6" }, change: "changed" },
  { event: "nothing happens", before: ON, after: ON, change: undefined },
])("names the change of authentication $change when $event", ({ after, before, change }) => {
  expect(authenticationChange(before, after)).toBe(change);
});
