import { existsSync } from "node:fs";
import { assert, expect, onTestFinished, test, vi } from "vitest";
import { writeFiles } from "../../fixtures/helpers/sites/write-files.ts";
import { Installations, type InstallClaim } from "./installations.ts";

function openInstallations(): Installations {
  vi.stubEnv("XDG_STATE_HOME", writeFiles({}));
  onTestFinished(() => void vi.unstubAllEnvs());
  return new Installations();
}

function complete(claim: InstallClaim | undefined, hasFailed: boolean): string {
  assert(claim !== undefined);
  using _claim = claim;

  claim.complete({ folder: claim.folder, hasFailed, entries: [], copies: {}, secrets: [] });
  return claim.folder;
}

test.for([false, true])(
  "lets one of two parallel drills install their site, if it has failed: %s",
  async (hasFailed) => {
    await using installations = openInstallations();
    const claims = [installations.claim("/site"), installations.claim("/site")];

    const folder = complete(await Promise.race(claims), hasFailed);

    expect(await Promise.all(claims)).toContain(undefined);
    expect(installations.find("/site")).toMatchObject({ folder, hasFailed });
    expect(installations.folders).toEqual(hasFailed ? {} : { "/site": folder });
  },
);

test("lets the next drill install the site after a worker has crashed", async () => {
  await using installations = openInstallations();
  const crashed = await installations.claim("/site");
  const waiting = installations.claim("/site");

  crashed?.[Symbol.dispose]();

  expect(complete(await waiting, false)).not.toBe(crashed?.folder);
});

test("installs each version of a site by itself, and removes them all at the end", async () => {
  const installations = openInstallations();
  const claims = await Promise.all([installations.claim("/base/site"), installations.claim("/head/site")]);
  const folders = claims.map((claim) => complete(claim, false));
  expect(new Set(folders).size).toBe(2);

  await installations[Symbol.asyncDispose]();

  expect(folders.filter((folder) => existsSync(folder))).toEqual([]);
});
