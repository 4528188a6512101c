import { expect, test } from "vitest";
import type { KubeadmCheckId } from "../../../ledger/index.ts";
import { firstToAnswer, FRESH, list, pathOf, SCALED, SHOP, type ApiCall } from "./application.ts";
import { OBSERVERS, type Scene } from "./observe.ts";

test.each([
  ["runs on a node that has left the control plane", "former", { api: true, node: true }, false],
  ["runs there only according to the API", "former", { api: true, node: false }, true],
  ["does not start there", "former", { api: false, node: false }, true],
  ["runs on a member only according to the API", "member", { api: true, node: false }, true],
])("observes new-pods-run when the Deployment's pod %s", async (_, nodeName, runs, fails) => {
  const pod = {
    metadata: { name: `${SCALED.name}-1` },
    spec: { nodeName },
    status: { containerStatuses: [{ state: runs.api ? { running: {} } : {} }] },
  };
  const scene = {
    nodes: [{ name: "member" }],
    formerMembers: [{ name: "former" }, { name: "deleted" }],
    hostOf: (node: string) => `host-of-${node}`,
    pods: async () => [pod],
    runningOn: async ({ name }: { name: string }) => {
      if (name === "deleted") throw new Error("no such machine");
      const apps = name === nodeName && runs.node ? [FRESH, SCALED] : [FRESH];
      return new Map(apps.map((app) => [app.name, `default/${app.name}-1`]));
    },
    call: async () => ({ status: 200, body: { items: [] } }),
  };

  const { problems } = await OBSERVERS["new-pods-run"](scene as unknown as Scene);

  expect(problems).toEqual(
    fails ? [`a Deployment does not scale, and its pod does not run on host-of-${nodeName}`] : [],
  );
});

test("gives the reason kubeconfig-refused when the API answers 401", async () => {
  const call: ApiCall = async () => ({ status: 401, body: "Unauthorized" });
  const scene = { members: ["n1"], callOn: () => call, pods: async () => list(call, "/api/v1/pods") };

  const { reason } = await OBSERVERS["credentials-accepted"](scene as unknown as Scene);

  expect(reason).toBe("kubeconfig-refused");
});

test("gives the reason kubeconfig-refused when one API server has a new CA, and the last is down", async () => {
  const scene = sceneWithoutApi("UNABLE_TO_VERIFY_LEAF_SIGNATURE", "ECONNREFUSED");

  const { reason } = await OBSERVERS["credentials-accepted"](scene);

  expect(reason).toBe("kubeconfig-refused");
});

/** Each member's API server fails with one of the error codes. */
function sceneWithoutApi(...codes: readonly string[]): Scene {
  const callOn = (code: string) => async () => ({ status: null, body: code });
  const call = firstToAnswer(codes, async (code) => callOn(code)());

  return { members: codes, callOn, pods: async () => list(call, "/api/v1/pods") } as unknown as Scene;
}

test("cannot judge the credentials when the server's certificate lacks the node's address", async () => {
  const scene = sceneWithoutApi("ERR_TLS_CERT_ALTNAME_INVALID");

  await expect(OBSERVERS["credentials-accepted"](scene)).rejects.toThrow("ERR_TLS_CERT_ALTNAME_INVALID");
});

const SAMPLE = { shop: SHOP, retired: { ...SHOP, name: "retired" }, later: { ...SHOP, name: "later" } };

async function problemsOf(check: KubeadmCheckId, scene: object): Promise<readonly string[]> {
  const hostOf = (node: string): string => node;
  const { problems } = await OBSERVERS[check]({ sample: SAMPLE, hostOf, ...scene } as Scene);
  return problems;
}

/** An API server that has these objects and lists, by path. */
function apiWith(bodies: Readonly<Record<string, object | undefined>>): ApiCall {
  return async ({ path }) => {
    const body = bodies[path.replace(/\?.*/, "")];
    return { status: body === undefined ? 404 : 200, body };
  };
}

/** A node on which every command prints these lines. */
function nodePrinting(...lines: readonly string[]): object {
  return { name: "n1", run: async () => lines.join("\n") };
}

test.for([
  { listed: [], problem: "no new pod is scheduled to n1" },
  { listed: [{ metadata: { name: `${FRESH.name}-1` }, spec: { nodeName: "n1" } }], problem: "n1 starts no pods" },
])("reports that $problem", async ({ listed, problem }) => {
  const scene = {
    nodes: [{ name: "n1" }],
    formerMembers: [],
    pods: async () => listed,
    runningOn: async () => new Map([["uid", `default/${SCALED.name}-1`]]),
  };

  expect(await problemsOf("new-pods-run", scene)).toEqual([problem]);
});

const SHOP_ANSWERS = "shop,10.96.0.5,shop";

// Each line has a Service's name, the address that it resolves to, and its answer.
test.for<[string, string[], string | undefined]>([
  ["the shop resolves and answers", [SHOP_ANSWERS], undefined],
  ["the shop does not answer", ["shop,10.96.0.5,"], "does not answer"],
  ["another application answers for the shop", ["shop,10.96.0.5,later"], "does not answer"],
  ["the shop resolves to an old address", ["shop,10.96.0.9,shop"], "does not resolve"],
  ["a forgotten Service still resolves", [SHOP_ANSWERS, "later,10.96.0.7,"], "is gone from the API"],
  ["a forgotten Service still answers", [SHOP_ANSWERS, "later,,later"], "is gone from the API"],
])("observes services-routed when %s", async ([, lines, problem]) => {
  const call = apiWith({ [pathOf("services")]: { items: [{ metadata: SHOP, spec: { clusterIP: "10.96.0.5" } }] } });
  const scene = { call, addresses: new Map(), required: [SHOP], nodes: [nodePrinting(...lines)] };

  const problems = await problemsOf("services-routed", scene);

  expect(problems).toEqual(problem === undefined ? [] : [expect.stringContaining(problem)]);
});

test.for([
  { when: "a required Service is gone", required: [SHOP], items: [] },
  { when: "a restored Service does not answer", required: [], items: [{ metadata: SAMPLE.retired }] },
])("reports a problem when $when", async ({ items, required }) => {
  const call = apiWith({ [pathOf("services")]: { items } });
  const scene = { call, addresses: new Map(), required, nodes: [nodePrinting()] };

  expect(await problemsOf("services-routed", scene)).toEqual([expect.stringContaining("does not answer")]);
});

test.for([
  { listed: ["a"], running: ["a"], problems: [] },
  { listed: ["a", "b"], running: ["a"], problems: ["n1 does not run shop/b, which the API shows as Running"] },
  { listed: ["a"], running: ["a", "b"], problems: ["n1 still runs shop/b, which the API no longer lists"] },
])("compares the API's pods $listed with the node's pods $running", async ({ listed, problems, running }) => {
  const pods = listed.map((name) => ({
    metadata: { namespace: "shop", name, uid: name },
    spec: { nodeName: "n1" },
    status: { containerStatuses: [{ state: { running: {} } }] },
  }));
  const scene = {
    nodes: [{ name: "n1" }],
    pods: async () => pods,
    runningOn: async () => new Map(running.map((name) => [name, `shop/${name}`])),
  };

  expect(await problemsOf("pods-match-api", scene)).toEqual(problems);
});

test.for([
  { change: "is renewed", laterLease: { spec: { renewTime: "10:00:10" } }, problemCount: 0 },
  { change: "stays as the backup had it", laterLease: { spec: { renewTime: "10:00:00" } }, problemCount: 1 },
  { change: "is deleted", laterLease: undefined, problemCount: 1 },
])("observes node-leases-renewed when a lease $change", async ({ laterLease, problemCount }) => {
  const path = pathOf("leases", { namespace: "kube-node-lease", name: "n1" });
  const scene = { nodes: [{ name: "n1" }], firstRenewals: new Map() };
  const observe = async (lease: object | undefined) =>
    problemsOf("node-leases-renewed", { ...scene, call: apiWith({ [path]: lease }) });

  expect(await observe({ spec: { renewTime: "10:00:00" } })).toHaveLength(1);
  expect(await observe(laterLease)).toHaveLength(problemCount);
});

test.for([
  { cached: "7", stored: "7", problemCount: 0 },
  { cached: "9", stored: "7", problemCount: 1 },
  { cached: "9", stored: undefined, problemCount: 1 },
  { cached: undefined, stored: "7", problemCount: 1 },
])("compares the cached version $cached with the stored version $stored", async ({ cached, problemCount, stored }) => {
  const configMapAt = (resourceVersion: string) => ({ metadata: { ...SAMPLE.later, resourceVersion } });
  const call = apiWith({
    [pathOf("configmaps")]: { items: cached === undefined ? [] : [configMapAt(cached)] },
    [pathOf("configmaps", SAMPLE.later)]: stored === undefined ? undefined : configMapAt(stored),
  });

  const problems = await problemsOf("api-caches-current", { members: [{ name: "n1" }], callOn: () => call });

  expect(problems).toHaveLength(problemCount);
});

const SECRET = { metadata: SHOP, data: { PASSWORD: "old" } };
const CONTENTS = new Map([[pathOf("secrets", SHOP), SECRET]]);

test.for([
  { status: 200, body: SECRET, problems: [] },
  { status: 404, body: {}, problems: ["the secret shop/shop is gone"] },
  { status: 200, body: { data: {} }, problems: ["the secret shop/shop has different contents than before the fault"] },
  {
    status: 500,
    body: { message: "no matching prefix found" },
    problems: ["the secret shop/shop cannot be decrypted"],
  },
])("observes objects-intact when the API answers $status with $body", async ({ problems, ...reply }) => {
  expect(await problemsOf("objects-intact", { contents: CONTENTS, call: async () => reply })).toEqual(problems);
});

test("cannot judge the objects when the API does not answer", async () => {
  const scene = { contents: CONTENTS, call: async () => ({ status: null, body: "ECONNREFUSED" }) };

  await expect(problemsOf("objects-intact", scene)).rejects.toThrow("no reply");
});

/** Each line has the HTTP status, curl's exit code and the pod. */
async function problemsOfTokens(...lines: readonly string[]): Promise<readonly string[]> {
  const scene = {
    members: [],
    nodes: [nodePrinting(...lines)],
    pods: async () => [],
    runningOn: async () => new Map(),
  };
  return problemsOf("credentials-accepted", scene);
}

test.for([
  ["the API server refuses its token", "401 0 shop/b"],
  ["it does not trust the API server", "000 60 shop/b"],
] as const)("reports a pod when %s, although another pod is accepted", async ([, line]) => {
  expect(await problemsOfTokens("200 0 shop/a", line)).toEqual(["the token of shop/b on n1 is not accepted"]);
});

test("judges the credentials only if a pod's request got an answer", async () => {
  expect(await problemsOfTokens("200 0 shop/a", "000 28 shop/b")).toEqual([]);
  await expect(problemsOfTokens("000 28 shop/b")).rejects.toThrow("answered no request");
});
