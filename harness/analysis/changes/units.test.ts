import { expect, test } from "vitest";
import { fileChange, fileState } from "../../../fixtures/builders/ledgers/file-entries.ts";
import type { FileChange } from "./file-changes.ts";
import { isUnitFile } from "./units.ts";

const DROP_INS = "/etc/systemd/system/etcd.service.d";
const FOLDER = fileState({ type: "folder" });

test.for<[string, Partial<FileChange>, boolean]>([
  ["a new drop-in", { path: `${DROP_INS}/a.conf`, after: fileState() }, true],
  ["a drop-in that is moved away", { change: "moved", from: `${DROP_INS}/a.conf`, path: "/tmp/a.conf" }, true],
  ["a folder of drop-ins that is moved in", { change: "moved", from: "/tmp/a", path: DROP_INS, after: FOLDER }, true],
  ["a new, empty folder for drop-ins", { path: DROP_INS, after: FOLDER }, false],
  ["a copy beside the unit's file", { path: "/etc/systemd/system/etcd.service.bak", after: fileState() }, false],
])("decides whether %s changes the unit", ([, fields, isChange]) => {
  const change = { ...fileChange(1, {}), ...fields } as FileChange;

  expect(isUnitFile(change, "etcd.service")).toBe(isChange);
});
