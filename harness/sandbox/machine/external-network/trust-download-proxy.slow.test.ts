/** Downloads with the real programs of a machine from Debian's image. The only server is a mirror on loopback. */
// @images images
import { expect, test } from "vitest";
import { baseImageOrSkip } from "../../../../fixtures/helpers/machine/base-image.ts";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import { startLoopbackServer } from "../../../../fixtures/fakes/tools/loopback-server.ts";
import { DownloadProxy } from "../../downloads/index.ts";
import { openProcessSubstrate } from "../kinds.ts";
import { stateFolder } from "../process/paths.ts";
import { runOn } from "../run-on.ts";

const RULES = { downloads: ["files.example.test"], repositories: [], siteNames: ["n1"], siteAddresses: [] };
const FILE = "https://files.example.test/file";

/** Each prints the file. pip's copy of requests has a copy of certifi, with CAs of its own. */
const COMMANDS = [
  `curl -fsS ${FILE}`,
  `curl -fsS --cacert /usr/share/ca-certificates/mozilla/ISRG_Root_X1.crt --capath /etc/ssl/certs ${FILE}`,
  `wget -qO- ${FILE}`,
  `/usr/lib/apt/apt-helper -qq download-file ${FILE} /tmp/file >/dev/null; cat /tmp/file`,
  `python3 -c 'import urllib.request as u; print(u.urlopen("${FILE}").read().decode())'`,
  `/opt/venv/bin/python -c 'from pip._vendor import requests; print(requests.get("${FILE}").text)'`,
];

test("lets curl, wget, apt and Python download over HTTPS in a unit, also after the CAs were updated", async (context) => {
  const baseImage = await baseImageOrSkip(context, ["python3-venv", "wget"]);
  using mirror = await startLoopbackServer((_request, response) => response.end("content"));
  using proxy = new DownloadProxy({ DRILLBOOK_DOWNLOAD_MIRROR: mirror.origin });

  await using scratch = scratchRun(stateFolder());
  await using substrate = await openProcessSubstrate({ ...scratch, baseImage, downloads: await proxy.open(RULES) });
  const node = await substrate.createNode({ name: "n1", programs: {} });
  const run = async (command: string): Promise<string> => runOn(node, command, { ...scratch.run, timeoutMs: 100_000 });

  await run("python3 -m venv /opt/venv");
  await node.disk.write("/root/download.sh", `set -e\nrm -f /tmp/file\n${COMMANDS.join("\n")}\n`);

  for (const preparation of ["true", "update-ca-certificates --fresh"]) {
    await run(preparation);
    const output = await run("systemd-run --quiet --wait --pipe env --ignore-environment bash /root/download.sh");

    expect(output.match(/content/g)).toHaveLength(COMMANDS.length);
  }

  await run("echo 'deb https://other.example.test/debian stable main' >/etc/apt/sources.list");
  await run("rm -f /etc/apt/sources.list.d/*");
  await expect(run("apt-get update -o Acquire::Retries=0")).rejects.toThrow("exited with 100");
  expect(scratch.entries.at(-1)).toMatchObject({ destination: "other.example.test" });
});
