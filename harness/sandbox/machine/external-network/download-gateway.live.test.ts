import { expect, test } from "vitest";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import { startLoopbackServer } from "../../../../fixtures/fakes/tools/loopback-server.ts";
import { DownloadProxy } from "../../downloads/index.ts";
import { openProcessSubstrate } from "../kinds.ts";
import { runOn } from "../run-on.ts";

const RULES = {
  downloads: ["*.files.example.test"],
  repositories: ["http://packages.example.test:8080/debian"],
  siteNames: ["n1"],
  siteAddresses: [],
};

test("lets a machine download from allowed hosts, and records every other request before it fails", async () => {
  using server = await startLoopbackServer(({ url }, response) => response.end(url));
  using proxy = new DownloadProxy({ DRILLBOOK_DOWNLOAD_MIRROR: server.origin, http_proxy: server.origin });
  const downloads = await proxy.open(RULES);

  await using scratch = scratchRun();
  await using substrate = await openProcessSubstrate({ ...scratch, downloads });
  const node = await substrate.createNode({ name: "n1", programs: {} });
  await node.disk.write("/root/ca.pem", downloads.authority);

  const curl = async (args: string): Promise<string> =>
    runOn(node, `curl -sS --cacert /root/ca.pem ${args}`, { ...scratch.run, timeoutMs: 30_000 });
  const refusalOf = async (args: string): Promise<unknown> => {
    const before = scratch.entries.length;
    await expect(curl(args)).rejects.toThrow("exited with");
    return scratch.entries[before];
  };

  expect(await curl("https://eu.files.example.test/a")).toContain("/eu.files.example.test/a");
  expect(await curl("http://packages.example.test:8080/b")).toBe("http://packages.example.test:8080/b");
  expect(scratch.entries.map(({ kind }) => kind)).toEqual(["download", "download"]);

  expect(await refusalOf("https://other.example.test")).toMatchObject({
    destination: "other.example.test",
    download: { reason: "not-listed", listed: RULES.downloads },
  });
  expect(await refusalOf("https://eu.files.example.test:2379")).toMatchObject({
    destination: "eu.files.example.test:2379",
    download: { reason: "not-allowed" },
  });
  expect(await refusalOf("https://n1.files.example.test")).not.toHaveProperty("download");
  expect(await refusalOf("--data a https://eu.files.example.test")).toMatchObject({ download: { reason: "method" } });
  expect(server.requests).toHaveLength(2);
});
