import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { findChartImages } from "./chart-images.ts";

const POD = 'kind: Pod\nspec: { containers: [{ image: "{{ required "set an image" .Values.image }}" }] }';
const TEST_POD =
  "kind: Pod\nmetadata: { annotations: { helm.sh/hook: test } }\nspec: { containers: [{ image: busybox }] }";

beforeEach(async (context) => void (await programsOrSkip(context, "helm")));

async function imagesWith(values: string, chartFields = ""): Promise<readonly string[]> {
  const folder = writeFiles({
    "chart/Chart.yaml": `apiVersion: v2\nname: web\nversion: 1.0.0\n${chartFields}`,
    "chart/values.yaml": "image: web:1",
    "chart/templates/pod.yaml": POD,
    "chart/templates/test.yaml": TEST_POD,
    "values.yaml": values,
  });

  const chart = { path: join(folder, "chart"), release: "web", values: [join(folder, "values.yaml")] };
  return findChartImages([chart], { progress() {}, versions: { kubernetes: "1.34" } });
}

test("finds the image that the values choose, and none of the chart's tests", async () => {
  expect(await imagesWith("image: web:2")).toEqual(["web:2"]);
});

test.for([
  { mistake: "a missing value", values: "image: null", says: /pod\.yaml:2.*set an image$/ },
  { mistake: "invalid values", values: "image: [", says: /values\.yaml/ },
  {
    mistake: "a missing dependency",
    fields: "dependencies: [{ name: db, version: 1.0.0 }]",
    says: /missing in charts/,
  },
  { mistake: "another version of Kubernetes", fields: "kubeVersion: '>=1.35.0'", says: /incompatible/ },
])("refuses a chart with $mistake", async ({ fields, says, values = "" }) => {
  await expect(imagesWith(values, fields)).rejects.toMatchObject({
    code: "usage",
    message: expect.stringMatching(says),
  });
});
