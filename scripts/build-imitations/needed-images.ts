/** Turns the arguments of `npm run build-imitations` into official images. */
import picomatch from "picomatch";
import { pinnedVersions, requiredImages, withVersions } from "../../harness/sandbox/cluster/index.ts";
import { badInput, unique, unknownName } from "../../harness/core/index.ts";
import { drillName } from "../../harness/drill/phases/index.ts";
import { imagesOfSet, isImageSet } from "../../harness/runner/install.ts";
import { listScenariosIn } from "../../harness/runner/load/catalogue.ts";
import { loadScenario } from "../../harness/runner/load/load-scenario.ts";
import { findChartImages } from "../../harness/runner/supervisor/chart-images.ts";
import { BASE_IMAGE, officialImageOf } from "../../harness/sandbox/programs/index.ts";

/**
 * Debian comes first, because the machines and all other imitations are built on it.
 * @param kubernetes the version that the named drills will run with. Default: each drill's own.
 * @throws DrillError `usage` for an unknown name.
 */
export async function neededImages(names: readonly string[], kubernetes?: string): Promise<readonly string[]> {
  const images = [BASE_IMAGE];
  for (const name of names) images.push(...(await imagesOf(name, kubernetes)));

  return unique(images.map(officialImageOf));
}

async function imagesOf(name: string, kubernetes: string | undefined): Promise<readonly string[]> {
  if (isImageSet(name)) return imagesOfSet(name);
  if (name.includes(":")) return [name];

  const scenarios = await Promise.all(listScenariosIn().map(async (entry) => loadScenario(entry)));
  const drills = scenarios.flat();
  const isNamed = picomatch([name, `${name}.*`]);
  const namedDrills = drills.filter((drill) => isNamed(drillName(drill)));
  if (namedDrills.length === 0) throw badInput(unknownName("drill", name, drills.map(drillName)));

  const versions = kubernetes === undefined ? {} : { kubernetes };
  const images: string[] = [];
  for (const drill of namedDrills) {
    const platform = withVersions(drill.platform, versions);
    const options = { progress: console.error, versions: pinnedVersions(platform) };
    const chartImages = await findChartImages(platform.kind?.charts ?? [], options);

    images.push(...requiredImages(platform), ...chartImages);
  }
  return images;
}
