import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execaSync } from "execa";
import { afterEach, beforeEach, expect, test } from "vitest";
import { fakeMachine } from "../../../fixtures/fakes/tools/fake-machine.ts";
import { DQLITE } from "./families.ts";
import { inspectTools } from "./inspect.ts";
import { extract } from "./source-debian.ts";

let folder: string;
beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), "drillbook-dqlite-"))));
afterEach(() => rmSync(folder, { recursive: true }));

test("reports dqlite as missing but optional", async () => {
  using machine = fakeMachine();
  machine.addEtcd("3.6.14");
  const dqlite = (await inspectTools(machine)).find(({ family }) => family === "dqlite");
  expect(dqlite).toMatchObject({ state: "missing", isOptional: true, versions: [] });
  expect(dqlite?.sources.map(({ source }) => source)).toEqual(["debian"]);
});

/** Writes a package's files as `dpkg -x` would. */
function unpacked(
  name: string,
  files: Readonly<Record<string, string>>,
): { name: string; version: string; folder: string } {
  for (const [file, text] of Object.entries(files)) {
    const path = join(folder, "unpacked", name, file);
    mkdirSync(join(path, ".."), { recursive: true });
    writeFileSync(path, text);
    chmodSync(path, 0o755);
  }

  return { name, version: `${name}-version`, folder: join(folder, "unpacked", name) };
}

test("runs an unpacked program with its libraries, also through a symlink", () => {
  const script = '#!/bin/sh\necho "$(basename "$0") $* $(cat "$LD_LIBRARY_PATH/libdqlite.so.0")"\n';
  const packages = [
    unpacked("go-dqlite", { "usr/bin/dqlite": script, "usr/bin/dqlite-demo": script }),
    unpacked("libdqlite0", { "usr/lib/arch/libdqlite.so.0": "library", "usr/share/doc/libdqlite.so.7/x": "" }),
  ];

  const told = extract(DQLITE, packages, folder);
  symlinkSync(join(folder, "dqlite-demo"), join(folder, "unpacked", "dqlite-demo"));
  const { stdout } = execaSync(join(folder, "unpacked", "dqlite-demo"), ["--dir", "a b"]);
  expect(stdout).toBe("dqlite-demo --dir a b library");

  const demo = told.get("dqlite-demo");
  expect(demo).toMatchObject({
    version: "go-dqlite-version",
    libraries: [{ name: "libdqlite0", version: "libdqlite0-version" }],
  });
  expect(readFileSync(demo?.binary ?? "", "utf8")).toBe(script);
});

test("runs a program that brings its libc through that loader, under the program's name", () => {
  const loader = '#!/bin/sh\necho "$(basename "$0") loads $(cat "$1") with $2"\n';
  const packages = [
    unpacked("go-dqlite", { "usr/bin/dqlite": "the shell", "usr/bin/dqlite-demo": "" }),
    unpacked("libc6", { "usr/lib/arch/ld-linux-arch.so.1": loader, "usr/lib/ld-linux-arch.so.1": "a link" }),
  ];

  extract(DQLITE, packages, folder);

  expect(execaSync(join(folder, "dqlite"), ["a b"]).stdout).toBe("dqlite loads the shell with a b");
});

test("rejects packages that lack a program", () => {
  expect(() => extract(DQLITE, [unpacked("go-dqlite", { "usr/bin/dqlite": "" })], folder)).toThrow(
    "hold no dqlite-demo",
  );
});
