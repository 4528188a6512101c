import { chmodSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readFiles } from "../../../fixtures/helpers/sites/read-files.ts";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { capturedTerminal } from "../../../fixtures/fakes/workers/captured-terminal.ts";
import { capture } from "./capture.ts";

const HOST_FILES = readFiles(join(import.meta.dirname, "../../../fixtures/data/sites/yaml/hosts/kv1"));

test.for([
  { version: "3.5.21", exitCode: 0, output: "Review these files" },
  { version: "3.3.27", exitCode: 3, output: "3.4 or later is needed" },
])("exits with $exitCode for a host with etcd $version", async ({ exitCode, output, version }) => {
  const files = Object.entries(HOST_FILES).flatMap(([path, text]) => [`file /${path}`, text.replaceAll(/^/gm, "|")]);
  const answer = ["drillbook capture", "role etcd", `version etcd ${version}`, "name kv1", ...files, "end"];
  const bin = writeFiles({ ssh: '#!/bin/sh\ncat >/dev/null; cat "${0%/*}/answer"', answer: answer.join("\n") });
  chmodSync(join(bin, "ssh"), 0o755);

  using terminal = capturedTerminal();
  const environment = { PATH: `${bin}:${process.env["PATH"]}` };

  expect(await capture(["kv1"], "site", { ...terminal, cwd: writeFiles({}), environment })).toBe(exitCode);
  expect(terminal.out()).toContain(output);
  expect(terminal.err()).toContain("Waiting for kv1");
});
