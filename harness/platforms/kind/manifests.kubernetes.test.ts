// @images kind-images@1.34 registry:2
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { runProject, writeRepository } from "../../../fixtures/helpers/sites/run-project.ts";
import { requireEngine } from "../../runner/install.ts";
import { localImageName, runDocker, type EngineAddress } from "../../sandbox/machine/index.ts";
import { BASE_IMAGE } from "../../sandbox/programs/index.ts";

const fixture = (name: string): string =>
  readFileSync(new URL(`../../../fixtures/data/manifests/${name}`, import.meta.url), "utf8");

const DRILL = `import { defineDrill, kind, loseVolume, type ApplicationContext } from "drillbook";

async function request({ service }: ApplicationContext, method: string, path: string): Promise<string> {
  const { host, port } = service("ids-0.ids.shelf", 8080);
  const response = await fetch(\`http://\${host}:\${port}/\${path}\`, { method });
  return response.text();
}

export default defineDrill({
  title: "own",
  cluster: kind({ version: "1.34", manifests: ["definitions.yaml", "application.yaml"], images: ["UNTAGGED_IMAGE"] }),
  application: {
    name: "ids",
    write: async (id, context) => request(context, "PUT", String(id)),
    readAll: async (context) => (await request(context, "GET", "")).split("\\n").filter(Boolean),
  },
  fault: loseVolume("shelf/data-ids-0"),
  objectives: { rto: "5m", rpo: "1h" },
});`;

const RUNBOOK = `# Restore

\`\`\`sh
kubectl -n shelf exec ids-0 -c server -- cat /data/ids >/tmp/ids
\`\`\`

\`\`\`sh
kubectl run helper --image=UNTAGGED_IMAGE --restart=Never --rm --attach -- true
kubectl -n shelf get shelf first
until kubectl -n shelf exec ids-0 -c server -- true; do sleep 1; done
kubectl -n shelf exec -i ids-0 -c server -- sh -c 'cat >>/data/ids' </tmp/ids
\`\`\`
`;

const PLAN = `runbook: runbook.md
before: [{ block: cat /data/ids, on: workstation, backup: true }]
steps: [{ block: kubectl run, on: workstation }]
`;

interface PublishedImage extends AsyncDisposable {
  readonly untagged: string;
  readonly byDigest: string;
}

/** Only a registry gives an image a digest. It is gone before the drill starts. */
async function publishImage(engine: EngineAddress): Promise<PublishedImage> {
  const docker = async (...args: string[]): Promise<string> => runDocker(engine, args, 120_000);

  const registryImage = await localImageName(engine, "registry:2");
  const flags = ["--detach", "--publish=127.0.0.1::5000", "--env=REGISTRY_AUTH=none"];
  const registry = await docker("run", ...flags, registryImage);
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(async () => void (await docker("rm", "--force", "--volumes", registry)));

  const address = await docker("port", registry, "5000/tcp");
  await expect.poll(async () => fetch(`http://${address}`), { timeout: 60_000 }).toMatchObject({ ok: true });

  const untagged = `${address}/test-${randomUUID()}`;
  await docker("tag", await localImageName(engine, BASE_IMAGE), untagged);
  const [digest] = /sha256:\w{64}/.exec(await docker("push", untagged)) ?? [];

  return {
    untagged,
    byDigest: `${untagged}@${digest}`,
    [Symbol.asyncDispose]: async () => void (await docker("rmi", untagged)),
  };
}

test("drills an application with image digests, imagePullPolicy: Always, a headless Service and a custom resource", async (context) => {
  await programsOrSkip(context, "kind");
  await using image = await publishImage(await requireEngine());

  const project = await writeRepository({
    "drills/own/drill.ts": DRILL.replace("UNTAGGED_IMAGE", image.untagged),
    "drills/own/definitions.yaml": fixture("definitions.yaml").replace("LONG_TEXT", "x".repeat(300_000)),
    "drills/own/application.yaml": fixture("application.yaml").replaceAll("IMAGE_BY_DIGEST", image.byDigest),
    "drills/own/runbook.md": RUNBOOK.replace("UNTAGGED_IMAGE", image.untagged),
    "drills/own/runbook.plan.yaml": PLAN,
  });

  const verdict = await runProject(project, { markdown: "drills/own/runbook.md" });

  expect(verdict).toMatch(/^PASSED/m);
  expect(verdict).not.toContain("blocked");
});
