/** Divides every case and every slow test into the slices of the nightly run. */
import { isInShard } from "../../harness/ledger/index.ts";
import { scenarioOf, STARTER_DRILLS } from "../../harness/runner/load/catalogue.ts";
import { DOCKER_ONLY } from "../../harness/sandbox/machine/index.ts";

/** A drill, as `drillbook list --json` prints it. */
export interface ListedCase {
  readonly drillId: string;
  readonly system: string;
  readonly needs: readonly string[];
  /** The Debian packages that it needs in Drillbook's image. An older release candidate does not list them. */
  readonly packages?: readonly string[];
  /** The image from which Docker builds its machines. */
  readonly baseImage?: string | null;
}

/** One call of `drillbook run`, or of Vitest. */
export type Job =
  | { readonly kind: "drills"; readonly args: readonly string[]; readonly rowSuffix?: string }
  | { readonly kind: "tests"; readonly file: string };

export interface Slice {
  readonly name: string;
  /** The slice's rows in last-runs.json. */
  readonly rows: readonly string[];
  /** `kind` means Docker and kind's images. */
  readonly needs: "nothing" | "docker" | "kind";
  /** For `kind`: the version, if it is not the default. */
  readonly kubernetes?: string;
  readonly jobs: readonly Job[];
}

/** The cases that need no Docker are divided into this many slices, named 1 to 10. */
const NUMBERED_SLICES = 10;

/** Keeps a slice that is made of selected cases well within the hour that a job has on GitHub. */
const CASES_PER_NEW_SLICE = 8;

const DAY_MS = 24 * 60 * 60 * 1000;

/** Cases that need no Docker, but also run there, to test that substrate. */
const ALSO_IN_DOCKER = ["etcd-quorum-loss", "dqlite-leader-lost.killed"];

/** This case also runs with a database of 1 GB, and with nothing beside it. */
const ALSO_AT_SIZE = "etcd-quorum-loss-snapshot-restore.raised-revisions";

/** The main disasters on etcd also run on Debian 12's etcd, which has another log format and no etcdutl. */
const OLDEST_ETCD = "3.4.23";
const ALSO_ON_OLDEST_ETCD = Object.values(STARTER_DRILLS).filter((id) => id.startsWith("etcd-"));

const TEST_PROJECTS = { slow: "nothing", package: "nothing", docker: "docker", kubernetes: "kind" } as const;

/** The line with which a test file names the images that it needs. */
const IMAGES_LINE = /^\/\/ @images (.+)$/m;

/**
 * Lists all slices, the cheapest first.
 * @param testFiles finds the files of a Vitest project.
 * @param readSource reads one. A slow test that names images, such as a `baseImage`, needs Docker too.
 */
export function slicesOf(
  cases: readonly ListedCase[],
  testFiles: (project: string) => readonly string[],
  readSource: (file: string) => string = () => "",
): Slice[] {
  const needsDocker = ({ needs }: ListedCase): boolean => needs.some((need) => need in DOCKER_ONLY);
  const needsImage = ({ packages = [] }: ListedCase): boolean => packages.length > 0;
  const hasBaseImage = ({ baseImage }: ListedCase): boolean => typeof baseImage === "string";
  const plainCases = cases.filter((drill) => !needsDocker(drill) && !needsImage(drill) && !hasBaseImage(drill));

  const numbered = Array.from({ length: NUMBERED_SLICES }, (_, index) =>
    shardSlice(plainCases, index + 1, NUMBERED_SLICES),
  );
  const alsoInDocker = ALSO_IN_DOCKER.map((id) => caseSlice(id, "docker", "@docker"));
  const onlyInDocker = cases
    .filter(needsDocker)
    .map(({ drillId, needs }) => caseSlice(drillId, needs.includes("containers") ? "kind" : "docker"));
  const inImage = cases.filter(needsImage).map(({ drillId }) => imageSlice(drillId));
  const fromBaseImage = cases.filter(hasBaseImage).map(({ drillId }) => baseImageSlice(drillId));
  const tests = Object.entries(TEST_PROJECTS).flatMap(([project, needs]) =>
    testFiles(project).map((file) => {
      const namesImages = needs === "nothing" && IMAGES_LINE.test(readSource(file));
      return testSlice(file, namesImages ? "docker" : needs);
    }),
  );

  return [
    ...numbered,
    sizeSlice(ALSO_AT_SIZE),
    ...ALSO_ON_OLDEST_ETCD.map(oldestEtcdSlice),
    ...alsoInDocker,
    ...inImage,
    ...fromBaseImage,
    ...onlyInDocker,
    ...tests,
  ];
}

/**
 * Returns the rows that the night of `date` runs: one case of each scenario, and every row that is not a case, such as
 * a test file. A scenario with three cases runs each of them every third night.
 */
export function rowsOfNight(slices: readonly Slice[], cases: readonly ListedCase[], date: Date): string[] {
  const day = Math.floor(date.getTime() / DAY_MS);

  const drillIds = cases.map(({ drillId }) => drillId);
  const idsByScenario = [...Map.groupBy(drillIds, scenarioOf).values()];
  const idsOfOtherNights = new Set(idsByScenario.flatMap((ids) => ids.toSpliced(day % ids.length, 1)));

  return slices.flatMap(({ rows }) => rows).filter((row) => !idsOfOtherNights.has(row));
}

/** The slices that run exactly these rows. Cases from parts of numbered slices get new slices, named by their cases. */
export function slicesFor(rows: readonly string[], slices: readonly Slice[], cases: readonly ListedCase[]): Slice[] {
  const whole = slices.filter((slice) => slice.rows.every((row) => rows.includes(row)));
  const covered = new Set(whole.flatMap((slice) => slice.rows));

  const rest = cases.filter(({ drillId }) => rows.includes(drillId) && !covered.has(drillId));
  const shardCount = Math.ceil(rest.length / CASES_PER_NEW_SLICE);
  const shards = Array.from({ length: shardCount }, (_, index) => shardSlice(rest, index + 1, shardCount));

  return [...shards.map((shard) => ({ ...shard, name: shard.rows.join(",") })), ...whole];
}

/** Runs a slice's drills on kind with this version. Other slices stay as they are. */
export function onKubernetes(slice: Slice, kubernetes: string): Slice {
  if (slice.needs !== "kind" || slice.jobs.some(({ kind }) => kind === "tests")) return slice;

  const option = ["--with", `kubernetes=${kubernetes}`];
  const jobs = slice.jobs.map((job) => (job.kind === "drills" ? { ...job, args: [...job.args, ...option] } : job));
  return { ...slice, kubernetes, jobs };
}

/**
 * Names the images of a slice that needs Docker, as `npm run build-imitations` takes them. A test file gets `images` or
 * `kind-images`, unless it has a line such as `// @images kind-images registry:2`.
 */
export function imageNamesOf({ jobs, needs }: Slice, readSource: (file: string) => string): readonly string[] {
  return jobs.flatMap((job) => {
    if (job.kind === "drills") return job.args.slice(0, 1);

    const [, declared] = IMAGES_LINE.exec(readSource(job.file)) ?? [];
    return declared?.split(" ") ?? [needs === "kind" ? "kind-images" : "images"];
  });
}

function shardSlice(cases: readonly ListedCase[], index: number, shardCount: number): Slice {
  const idsOf = (isWanted: (system: string) => boolean): string[] =>
    cases.filter(({ system }) => isWanted(system)).map(({ drillId }) => drillId);
  // etcd's cases are the shortest, so they come last and fill the gaps. MicroK8s has three API servers and runs alone.
  const inPairs = [
    ...idsOf((system) => !["etcd", "microk8s"].includes(system)),
    ...idsOf((system) => system === "etcd"),
  ];

  const groups = [
    { ids: idsOf((system) => system === "microk8s"), atOnce: "1" },
    { ids: inPairs, atOnce: "2" },
  ];

  const rows: string[] = [];
  const jobs: Job[] = [];
  for (const { ids, atOnce } of groups) {
    // `run` refuses more shards than cases.
    const shard = { index, of: Math.min(shardCount, ids.length) };
    if (index > shard.of) continue;

    rows.push(...ids.filter((_, position) => isInShard(position, shard)));
    jobs.push({ kind: "drills", args: [...ids, "--shard", `${index}/${shard.of}`, "--jobs", atOnce] });
  }

  return { name: String(index), rows, needs: "nothing", jobs };
}

function caseSlice(id: string, needs: "docker" | "kind", rowSuffix = ""): Slice {
  // With `--shard`, even one run gives a suite.json.
  const args = [id, "--substrate", "docker", "--shard", "1/1"];
  return { name: id + rowSuffix, rows: [id + rowSuffix], needs, jobs: [{ kind: "drills", args, rowSuffix }] };
}

function sizeSlice(id: string): Slice {
  const rowSuffix = "@1GB";
  const args = [id, "--size", "1", "--shard", "1/1"];
  return {
    name: id + rowSuffix,
    rows: [id + rowSuffix],
    needs: "nothing",
    jobs: [{ kind: "drills", args, rowSuffix }],
  };
}

function oldestEtcdSlice(id: string): Slice {
  const rowSuffix = "@3.4";
  const args = [id, "--with", `etcd=${OLDEST_ETCD}`, "--shard", "1/1"];
  return {
    name: id + rowSuffix,
    rows: [id + rowSuffix],
    needs: "nothing",
    jobs: [{ kind: "drills", args, rowSuffix }],
  };
}

function imageSlice(id: string): Slice {
  return { name: id, rows: [id], needs: "docker", jobs: [{ kind: "drills", args: [id, "--image", "--shard", "1/1"] }] };
}

/** Docker only builds the image. The drill itself runs in namespaces. */
function baseImageSlice(id: string): Slice {
  return { name: id, rows: [id], needs: "docker", jobs: [{ kind: "drills", args: [id, "--shard", "1/1"] }] };
}

function testSlice(file: string, needs: Slice["needs"]): Slice {
  return { name: file, rows: [file], needs, jobs: [{ kind: "tests", file }] };
}
