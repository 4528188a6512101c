import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { execaSync } from "execa";
import { expect, test } from "vitest";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { resolvePrograms } from "./resolve.ts";

test("records the version that each etcd program reports", async (context) => {
  const names = ["etcd", "etcdctl", "etcdutl"];
  await programsOrSkip(context, ...names);
  const programs = await resolvePrograms(names, { progress() {} });
  expect(programs.map(({ name }) => name)).toEqual(names);

  for (const { name, path, version, sha256 } of programs) {
    const { stdout } = execaSync(path, [name === "etcd" ? "--version" : "version"]);
    expect(stdout.split("\n")[0]?.split(": ")[1]).toBe(version);
    expect(createHash("sha256").update(readFileSync(path)).digest("hex")).toBe(sha256);
  }
});
