/** Checks the calls to fakes of `ip` and `iptables`. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { DEFAULT_BRIDGE, dockerNetworkBridges, tearDownNetwork, setUpNetwork, type CommandRunner } from "./network.ts";

let data: string;

beforeEach(() => {
  data = mkdtempSync(join(tmpdir(), "drillbook-network-"));
});
afterEach(() => rmSync(data, { recursive: true, force: true }));

/** Chooses the output by the command's prefix. Other commands print nothing. */
function world(answers: Readonly<Record<string, string>>) {
  const calls: string[] = [];
  const run: CommandRunner = (file, ...args) => {
    const call = [file, ...args].join(" ");
    calls.push(call);
    const stdout = Object.entries(answers).find(([begin]) => call.startsWith(begin))?.[1] ?? "";
    return Promise.resolve({ ok: true, stdout, stderr: "", error: "" });
  };

  return { run, calls };
}

const RULE = "-A FORWARD -s 198.18.0.0/15 -m comment --comment drillbook-engine -j ACCEPT";

test("adds no rule if forwarding is allowed", async () => {
  const { run, calls } = world({ "iptables-nft -w -S": "-P FORWARD ACCEPT\n" });
  await setUpNetwork(run);
  expect(calls).toContain(`ip link add ${DEFAULT_BRIDGE} type bridge`);
  expect(calls.filter((call) => call.startsWith("iptables-nft")).join("\n")).not.toContain("-I");
});

test("allows bridged traffic if forwarding is blocked", async () => {
  const { run, calls } = world({ "iptables-nft -w -S": "-P FORWARD DROP\n-A FORWARD -j DOCKER-USER\n" });
  await setUpNetwork(run);
  expect(calls).toContainEqual(expect.stringMatching(/^iptables-nft -w -I FORWARD .*--physdev-is-bridged/));
});

test.each([
  ["its addresses", { "ip -4 route": "198.19.0.0/24 dev other0 proto kernel\n" }, "198.19.0.0/24 dev other0"],
  ["its name", { "ip link show": "7: drillbook0: <UP>\n" }, "taken: drillbook0"],
])("creates nothing if something else has %s", async (_name, answers, message) => {
  const { run, calls } = world(answers);
  await expect(setUpNetwork(run)).rejects.toThrow(message);
  expect(calls.filter((call) => / (add|set|-I) /.test(call))).toEqual([]);
});

test("removes only the engine's own bridges and rules", async () => {
  mkdirSync(join(data, "network/files"), { recursive: true });
  writeFileSync(
    join(data, "network/files/local-kv.db"),
    `\0\u0001{"BridgeName":"${DEFAULT_BRIDGE}"}\0{"ID":"x","BridgeName":"br-0123456789ab"}{"BridgeName":"br-0123456789ab"}`,
  );

  expect(dockerNetworkBridges(data)).toEqual(["br-0123456789ab"]);

  const theirs = "-A FORWARD -m comment --comment drillbook-engine-of-others -j ACCEPT";
  const { run, calls } = world({
    "iptables-nft -w -S": `-P FORWARD DROP\n${RULE}\n${theirs}\n${RULE}\n`,
    "ip link show": "7: it is there\n",
  });

  await tearDownNetwork(run, data);
  expect(calls.filter((call) => / (delete|-D) /.test(call))).toEqual([
    `ip link delete ${DEFAULT_BRIDGE}`,
    "ip link delete br-0123456789ab",
    `iptables-nft -w -D ${RULE.slice(3)}`,
    `iptables-nft -w -D ${RULE.slice(3)}`,
  ]);
});
