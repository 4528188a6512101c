/** `init --ci`: the files of the nightly job. */
import { existsSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { badInput, docsPath, listOf, plural, printable, unique } from "../../core/index.ts";
import { listScenariosIn } from "../../runner/load/catalogue.ts";
import { needsDocker } from "../../runner/load/needs.ts";
import { readScenarios, type DrillSummary } from "../../runner/load/read-scenarios.ts";
import { chooseCiData, type DataFlags } from "./choose-ci-data.ts";
import type { Interview } from "./interview.ts";

/** `maxShards` is the system's limit for a matrix, or else that of `--shard`. */
const CI_SYSTEMS = {
  github: {
    templateByFile: {
      ".github/workflows/drills.yml": "github.yml",
      ".github/workflows/runbooks.yml": "github-pull-request.yml",
      ".github/drill-issues.mjs": "drill-issues.mjs",
    },
    maxShards: 256,
    nextStep: "Then run the Drills workflow once from your repository's Actions tab.",
  },
  gitlab: {
    templateByFile: { ".gitlab/drills.yml": "gitlab.yml", ".gitlab/runbooks.yml": "gitlab-merge-request.yml" },
    maxShards: 200,
    nextStep: "Then follow the steps at the top of .gitlab/drills.yml and .gitlab/runbooks.yml.",
  },
  kubernetes: {
    templateByFile: { "drills.cronjob.yml": "kubernetes.yml" },
    maxShards: 9999,
    nextStep: "Then follow the three steps at the top of drills.cronjob.yml.",
  },
} as const;

export type CiSystem = keyof typeof CI_SYSTEMS;

const DEFAULT_SHARDS = 4;

interface CiJobOptions extends DataFlags {
  readonly interview: Interview;
  readonly cwd: string;
  readonly drillsDir: string;
  /** Default: one for each drill, up to four. */
  readonly shards: number | undefined;
}

interface CiJob {
  readonly files: readonly { readonly path: string; readonly content: string }[];
  /** What to tell the user after the files are written. */
  readonly advice: readonly string[];
}

/** @throws DrillError `usage` if there are more shards than drills, or than the system allows, or for unfit data. */
export async function renderCiJob(system: CiSystem, options: CiJobOptions): Promise<CiJob> {
  const { cwd, drillsDir, interview, shards } = options;
  const { maxShards, nextStep, templateByFile } = CI_SYSTEMS[system];
  const drills = await readScenarios(listScenariosIn(drillsDir));

  const shardCount = shards ?? Math.min(drills.length, DEFAULT_SHARDS);
  if (shardCount > maxShards) throw badInput(`--shards ${shardCount}: use at most ${maxShards} with --ci ${system}.`);
  if (shardCount > drills.length) {
    throw badInput(
      `--shards ${shardCount}: the project has ${plural(drills.length, "drill")}. Use at most one shard per drill.`,
    );
  }

  // An existing job is kept, so its options would have no effect.
  const [nightlyFile = ""] = Object.keys(templateByFile);
  const isKept = existsSync(join(cwd, nightlyFile));
  if (isKept && (options.size ?? options.data) !== undefined) {
    throw badInput(`${nightlyFile} exists. Add the option to it yourself, or delete it first.`);
  }
  const dataOption = isKept ? "" : await chooseCiData(options, drills, interview);

  const shardNames = Array.from({ length: shardCount }, (_, index) => `${index + 1}/${shardCount}`);
  const render = (template: string): string =>
    readTemplate(template)
      .replace(/^( +)__SCRIPT__\n/m, (_, indent: string) => readTemplate("kubernetes.sh").replace(/^(?=.)/gm, indent))
      .replaceAll("__SHARDS__", shardNames.join(", "))
      .replaceAll(/( ?)__OPTIONS__/g, dataOption === "" ? "" : `$1${dataOption}`)
      .replaceAll("__SHARD_COUNT__", String(shardCount))
      .replaceAll("__DRILLS__", relative(cwd, drillsDir) || ".");

  const files = Object.entries(templateByFile).map(([file, template]) => ({
    path: join(cwd, file),
    content: render(template),
  }));

  return {
    files,
    advice: [
      ...(dataOption.startsWith("--data") ? [adviseOnBackup(nightlyFile)] : []),
      ...noteBaseImages(drills),
      ...(system === "kubernetes" ? warnAboutDocker(drills) : []),
      ...(system === "kubernetes" ? warnAboutPackages(drills) : []),
      "Commit these with package.json, package-lock.json and drillbook-*.tgz, but not reports/ or drill-history/.",
      nextStep,
    ].map(printable),
  };
}

function adviseOnBackup(nightlyFile: string): string {
  const guide = docsPath("how-to/test-last-nights-backup.md");
  return `In ${nightlyFile}, fetch the backup before the drills run. It holds your secrets, so don't commit it (${guide}).`;
}

function noteBaseImages(drills: readonly DrillSummary[]): readonly string[] {
  const images = unique(drills.flatMap(({ baseImage }) => baseImage ?? []));
  if (images.length === 0) return [];

  return [`Your site's baseImage needs Docker on the runner, to pull ${listOf(images)}, and root or subordinate IDs.`];
}

function warnAboutDocker(drills: readonly DrillSummary[]): readonly string[] {
  const skippedDrills = drills.filter(({ baseImage, needs = [] }) => baseImage !== undefined || needsDocker(needs));
  const skippedIds = skippedDrills.map(({ id }) => id);
  if (skippedIds.length === 0) return [];

  return [
    `Warning: this Job has no Docker, so it will skip ${listOf(skippedIds)}.`,
    "A skipped drill fails the Job. To accept that, append --allow-skips to the step `shard` at the end of drills.cronjob.yml.",
    "",
  ];
}

function warnAboutPackages(drills: readonly DrillSummary[]): readonly string[] {
  const names = new Set(drills.flatMap(({ packages = [] }) => packages));
  if (names.size === 0) return [];

  return [`Warning: this Job cannot install your site's packages. Add ${listOf([...names])} to its image.`, ""];
}

export function readTemplate(file: string): string {
  return readFileSync(new URL(`templates/${file}`, import.meta.url), "utf8");
}
