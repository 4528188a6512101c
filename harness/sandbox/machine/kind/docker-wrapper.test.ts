import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { beforeEach, expect, test } from "vitest";
import { skipWithoutMachines } from "../../../../fixtures/helpers/live/hosts.ts";
import { installDockerWrapper, recordedArguments } from "./docker-wrapper.ts";

beforeEach(skipWithoutMachines);

test("adds a node's label, name, address, image and files to `docker run`, and passes other commands on", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-test-"));
  const node = { container: "c-control-plane", name: "master-0", address: "198.18.0.11", alias: "api" };
  await installDockerWrapper(folder.path, {
    client: "/bin/echo",
    flags: ["--label", "run=1"],
    containers: [node],
    hosts: [node, { name: "workstation", address: "198.18.0.1" }],
    files: {},
    images: { official: "image" },
  });
  const docker = execa({ env: { PATH: `${folder.path}:/usr/bin:/bin` }, lines: true });

  const run = await docker("docker", ["run", "--hostname", node.container, "official"]);
  const list = await docker("docker", ["ps", "--all"]);

  const expected =
    "run --label run=1 --hostname master-0 --ip 198.18.0.11 --add-host=workstation:198.18.0.1 --network-alias=api image";
  expect(run.stdout).toEqual([expected, `cp ${folder.path}/files/. c-control-plane:/`]);
  expect(await recordedArguments(folder.path, node.container)).toEqual(expected.split(" "));
  expect(list.stdout).toEqual(["ps --all"]);
});
