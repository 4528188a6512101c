import { readdirSync, realpathSync, symlinkSync } from "node:fs";
import { join, relative } from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import { scratchRun } from "../../../fixtures/helpers/machine/scratch-run.ts";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { folderDisk, type MachineDriver } from "../../sandbox/machine/index.ts";
import { loadCode, type Code } from "./code.ts";
import { filesIn, partsOf } from "./folder.ts";
import { copyFolder } from "../execute/code/terminal.ts";

const FILES = {
  "project/restore.sh": ". drillbook/common.sh\n",
  "project/drillbook/common.sh": "",
  "project/node_modules/tool/common.sh": "",
  "project/state/drillbook/runs/1/common.sh": "",
};

afterEach(() => void vi.unstubAllEnvs());

describe.for(["project", "symlink"])("with Drillbook's state folder beside %s/restore.sh", (folder) => {
  function loadScript(): Code {
    const parent = realpathSync(writeFiles(FILES));
    symlinkSync("project", join(parent, "symlink"));
    vi.stubEnv("DRILLBOOK_STATE_DIR", join(parent, "project/state/drillbook"));

    return loadCode(join(parent, folder, "restore.sh"), "restore.sh");
  }

  test("copies only the user's files to a machine", async () => {
    const disk = writeFiles({});
    const machine = { disk: folderDisk(disk) } as MachineDriver;
    await using scratch = scratchRun();

    await copyFolder(loadScript(), machine, "/copy", scratch.run);

    const copied = readdirSync(join(disk, "copy"), { recursive: true, encoding: "utf8" });
    expect(copied.toSorted()).toEqual(["drillbook", "drillbook/common.sh", "restore.sh", "state"]);
  });

  test("lists only the user's files", () => {
    const { root } = loadScript();

    const listed = [...filesIn(root)].map((file) => relative(root, file));

    expect(listed.toSorted()).toEqual(["drillbook/common.sh", "restore.sh"]);
  });

  test("ignores a run's copy of a sourced file", () => {
    const parts = partsOf(loadScript());

    expect([...parts.keys()]).toEqual(["drillbook/common.sh"]);
  });
});

test("lists the files of a checkout that is itself inside the state folder", () => {
  const state = realpathSync(writeFiles({ "checkout/restore.sh": "" }));
  vi.stubEnv("DRILLBOOK_STATE_DIR", state);

  expect([...filesIn(join(state, "checkout"))]).toEqual([join(state, "checkout/restore.sh")]);
});
