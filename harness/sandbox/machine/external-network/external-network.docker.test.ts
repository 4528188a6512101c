import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, test } from "vitest";
import { verdictOf } from "../../../../fixtures/helpers/live/own-drill.ts";
import { PROGRAMS } from "../../../../fixtures/contracts/machine/under-test.ts";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import { startExternalServer } from "../../../../fixtures/helpers/external-network/server.ts";
import { runOn, SUBSTRATES } from "../index.ts";

const FORWARDING_HOST = fileURLToPath(
  new URL("../../../../fixtures/helpers/external-network/forwarding-host.sh", import.meta.url),
);

test("blocks TCP and UDP over IPv4 and IPv6, to a forwarding host and beyond it", async (context) => {
  context.skip(process.getuid?.() !== 0, "run it as root");
  const close = `import("${new URL("firewall.ts", import.meta.url).href}")
    .then(({ closeBridge }) => closeBridge({ device: "br0", harnessAddress: "198.18.0.254" }))`;

  const { stdout: reached } = await execa({ lines: true })`bash ${FORWARDING_HOST} ${process.execPath} --eval ${close}`;

  expect(reached.filter((line) => line.startsWith("before"))).toHaveLength(8);
  expect(reached.filter((line) => line.startsWith("after"))).toEqual([]);
});

test("blocks a machine that has flushed its firewall, and leaves no filter behind", async (context) => {
  await using outside = await startExternalServer(context);
  await using scratch = scratchRun();
  const { signal } = scratch.run;
  const { engine, prepare } = await SUBSTRATES.docker.find();
  const { image } = await prepare({ progress: console.error, signal, nestedDocker: true });
  await using substrate = await SUBSTRATES.docker.open({ ...scratch, engine, image });
  const node = await substrate.createNode({ name: "n1", programs: PROGRAMS, hasDocker: true });
  const listFilters = async () => execa`tc filter show dev ${substrate.network?.device ?? ""} ingress`;

  const request = runOn(node, `iptables -F; curl ${outside.endpoint}/hook`, { signal, timeoutMs: 60_000 });

  await expect(request).rejects.toThrow("exited with 7");
  expect(outside.requests).toEqual([]);
  expect(scratch.entries).toContainEqual(expect.objectContaining({ destination: outside.endpoint }));

  expect((await listFilters()).stdout).toContain("bpf");
  await substrate[Symbol.asyncDispose]();
  await expect(listFilters()).rejects.toThrow("Cannot find device");
});

test("lets the same request through with allowOutside, and says so in the verdict", async (context) => {
  await using outside = await startExternalServer(context);
  const drill = `cluster: etcd({ members: 1 }), fault: kill({ targets: "all", temporary: null }),
    runbook: "restore.sh", allowOutside: true`;
  const script = `#!/bin/bash\nset -e\ncurl ${outside.endpoint}/hook\nfalse\n`;

  const verdict = await verdictOf(context, drill, { "restore.sh": script });

  expect(verdict).toMatch(/^FAILED /m);
  expect(verdict).toContain("The machines were allowed to reach the external network (allowOutside)");
  expect(outside.requests).toEqual(["/hook"]);
});
