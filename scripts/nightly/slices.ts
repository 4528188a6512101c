/** Divides every case and every slow test into the slices of the nightly run. */
import { isInShard } from "../../harness/ledger/index.ts";
import { DOCKER_ONLY } from "../../harness/machine/index.ts";

/** A drill, as `drillbook list --json` prints it. */
export interface ListedCase {
  readonly drillId: string;
  readonly system: string;
  readonly needs: readonly string[];
}

/** One call of `drillbook run`, or of Vitest. */
export type Job =
  | { readonly kind: "drills"; readonly args: readonly string[]; readonly rowSuffix?: string }
  | { readonly kind: "tests"; readonly project: string };

export interface Slice {
  readonly name: string;
  /** The slice's rows in docs/last-runs.md. */
  readonly rows: readonly string[];
  /** `kind` means Docker and kind's images. */
  readonly needs: "nothing" | "docker" | "kind";
  readonly jobs: readonly Job[];
}

/** The cases that need no Docker are divided into this many slices, named 1 to 10. CI runs one for each commit. */
export const NUMBERED_SLICES = 10;

/** Two etcd clusters fit on two cores at a quarter of their write rate. */
const ETCD_RATE = ["--rate", "50"];

/** Cases that need no Docker, but also run there, to test that substrate. */
const ALSO_IN_DOCKER = { "etcd-quorum-loss": ETCD_RATE, "dqlite-leader-lost.killed": [] };

const TEST_PROJECTS = { slow: "nothing", docker: "docker", kubernetes: "kind" } as const;

/** Lists all slices, the cheapest first. `testFiles` finds the files of a Vitest project. */
export function slicesOf(cases: readonly ListedCase[], testFiles: (project: string) => readonly string[]): Slice[] {
  const needsDocker = ({ needs }: ListedCase): boolean => needs.some((need) => need in DOCKER_ONLY);
  const plainCases = cases.filter((drill) => !needsDocker(drill));
  return [
    ...Array.from({ length: NUMBERED_SLICES }, (_, index) => numberedSlice(index + 1, plainCases)),
    ...Object.entries(ALSO_IN_DOCKER).map(([id, flags]): Slice => {
      const job = {
        kind: "drills",
        args: [id, "--substrate", "docker", ...flags, ...ALONE],
        rowSuffix: "@docker",
      } as const;
      return { name: id + job.rowSuffix, rows: [id + job.rowSuffix], needs: "docker", jobs: [job] };
    }),
    ...cases.filter(needsDocker).map(({ drillId, needs, system }): Slice => ({
      name: drillId,
      rows: [drillId],
      needs: needs.includes("containers") ? "kind" : "docker",
      jobs: [{ kind: "drills", args: [drillId, ...(system === "etcd" ? ETCD_RATE : []), ...ALONE] }],
    })),
    ...Object.entries(TEST_PROJECTS).map(([project, needs]): Slice => ({
      name: `${project}-tests`,
      rows: testFiles(project),
      needs,
      jobs: [{ kind: "tests", project }],
    })),
  ];
}

/** With `--shard`, even one run gives a suite.json. */
const ALONE = ["--shard", "1/1"];

/** One shard of each system's cases. MicroK8s has three API servers, so it runs alone. */
function numberedSlice(index: number, cases: readonly ListedCase[]): Slice {
  const parts = [...Map.groupBy(cases, ({ system }) => system)].flatMap(([system, systemCases]) => {
    const ids = systemCases.map(({ drillId }) => drillId);
    // `run` refuses more shards than cases.
    const shard = { index, of: Math.min(NUMBERED_SLICES, ids.length) };
    const flags = [...(system === "etcd" ? ETCD_RATE : []), "--jobs", system === "microk8s" ? "1" : "2"];
    const job: Job = { kind: "drills", args: [...ids, "--shard", `${index}/${shard.of}`, ...flags] };
    return index > shard.of ? [] : [{ job, rows: ids.filter((_, position) => isInShard(position, shard)) }];
  });
  return {
    name: String(index),
    rows: parts.flatMap(({ rows }) => rows),
    needs: "nothing",
    jobs: parts.map(({ job }) => job),
  };
}
