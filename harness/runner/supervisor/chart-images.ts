/** Renders a drill's Helm charts on the host, to find their images and their mistakes before anything starts. */
import { badInput, exec, messageOf, redact, unique } from "../../core/index.ts";
import { helmArgumentsOf, manifestImages, type HelmChart } from "../../sandbox/cluster/index.ts";
import { DEFAULT_KUBERNETES, resolvePrograms, type ResolveOptions } from "../../sandbox/programs/index.ts";
import { shortenPath } from "../load/catalogue.ts";

const RENDER_TIMEOUT_MS = 60_000;

/**
 * Fetches Helm only if there is a chart.
 * @throws DrillError `usage` if a chart does not render.
 */
export async function findChartImages(
  charts: readonly HelmChart[],
  options: ResolveOptions,
): Promise<readonly string[]> {
  const images: string[] = [];

  for (const chart of charts) {
    images.push(...manifestImages(await render(chart, options)));
  }
  return unique(images);
}

async function render(chart: HelmChart, options: ResolveOptions): Promise<string> {
  const { signal, versions: { helm: helmVersion, kubernetes = DEFAULT_KUBERNETES } = {} } = options;
  const versions = helmVersion === undefined ? {} : { helm: helmVersion };
  const [helm] = await resolvePrograms(["helm"], { ...options, versions });

  const args = ["template", "--skip-tests", `--kube-version=${kubernetes}`, ...helmArgumentsOf(chart)];
  // The user's own kubeconfig and Helm plugins play no part in a drill.
  const env = { PATH: process.env["PATH"], HOME: "/nonexistent" };

  try {
    return await exec(helm?.path ?? "helm", args, {
      env,
      timeout: RENDER_TIMEOUT_MS,
      ...(signal && { cancelSignal: signal }),
    });
  } catch (error) {
    signal?.throwIfAborted();

    const { stderr = "" } = error as { stderr?: string };
    // The last paragraph recommends Helm's `--debug`, which a reader would take for ours.
    const reason = stderr.replace(/^Use --debug .*/m, "").trim() || messageOf(error);
    const opening = `Fix the chart ${shortenPath(chart.path, process.cwd())} or its values; nothing was started.`;
    throw badInput(redact([opening, ...reason.split("\n")].join("\n  ")));
  }
}
