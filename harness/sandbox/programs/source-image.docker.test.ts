import { randomUUID } from "node:crypto";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { fileHash } from "../../core/index.ts";
import { dockerCommand, findEngine } from "./docker.ts";
import { localHost } from "./program.ts";
import { resolvePrograms } from "./resolve.ts";

test("copies etcd out of the user's image", async (context) => {
  const engine = await findEngine();
  if (!("version" in engine)) return context.skip(engine.reason);

  const { etcd = "", etcdctl = "", etcdutl = "" } = await programsOrSkip(context, "etcd", "etcdctl", "etcdutl");
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-image-"));
  const archive = join(folder.path, "image.tar");
  const image = `drillbook/test:${randomUUID()}`;
  await execa("tar", ["-cf", archive, "--transform=s|.*/|usr/bin/|", etcd, etcdctl, etcdutl]);
  await dockerCommand(engine, ["import", archive, image]);
  context.onTestFinished(async () => void (await dockerCommand(engine, ["rmi", image])));
  const machine = { ...localHost(), cacheDir: folder.path };
  expect(await resolvePrograms(["etcd"], { own: { etcd: { image } }, machine, progress: () => {} })).toMatchObject([
    { source: "image", sha256: await fileHash(etcd) },
  ]);
});
