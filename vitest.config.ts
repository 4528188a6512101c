/**
 * How the tests run. A file's suffix names its project, as in `etcd.live.test.ts`; CONTRIBUTING.md says what belongs
 * where. Tests are never retried.
 */
import { fileURLToPath } from "node:url";
import { configDefaults, defineConfig, type TestProjectInlineConfiguration, type ViteUserConfig } from "vitest/config";
import { machinePool, skipFilesWithoutMachines } from "./fixtures/helpers/vitest/machine-pool.ts";
import { drills } from "./harness/vitest.ts";
import { PUBLIC_MODULES } from "./scripts/build/public-modules.ts";

const filesOf = (suffix: string): string => `{harness,scenarios,fixtures,scripts}/**/*.${suffix}.test.ts`;

/** A longer timeout for `expect.poll`. The default of 1 s would be flaky, since journald alone takes 250 ms. */
const SLOW_POLL = { poll: { timeout: 15_000 } };

const PROPERTY_SEED = "fixtures/helpers/vitest/property-seed.ts";

/** Starts no machine, and runs one file on each core. */
function onHost(options: TestProjectInlineConfiguration["test"]): TestProjectInlineConfiguration {
  return {
    // Vite, not the CLI's hook, resolves the imports of a drill that a test writes to a temporary folder.
    resolve: {
      alias: PUBLIC_MODULES.map(({ file, specifier }) => ({
        find: new RegExp(`^${specifier}$`),
        replacement: fileURLToPath(new URL(file, import.meta.url)),
      })),
    },
    test: {
      // The default leaves one core idle, which is half of a two-core host.
      maxWorkers: "100%",
      // Reuse workers, since module loading took a quarter of the time. Tests must restore any global state.
      isolate: false,
      // Share a compile cache, because the CLI tests start about a hundred Node processes with the same code.
      env: { NODE_COMPILE_CACHE: fileURLToPath(new URL("node_modules/.cache/drillbook", import.meta.url)) },
      setupFiles: [PROPERTY_SEED],
      // Set the order explicitly. By default, Vitest runs a project with one worker after all the others.
      sequence: { groupOrder: 1 },
      // The timeout is only meant to catch hangs, so it is long enough for a loaded two-core host.
      testTimeout: 60_000,
      hookTimeout: 60_000,
      ...options,
    },
  };
}

/** Runs real programs on real machines, each file in its own namespaces. */
function onMachines(
  name: string,
  groupOrder: number,
  twoAtOnce: "files" | "tests" = "tests",
): TestProjectInlineConfiguration {
  return {
    plugins: [skipFilesWithoutMachines],
    test: {
      name,
      expect: SLOW_POLL,
      pool: machinePool,
      // The default of 40 characters cuts a drill's case out of the test's title.
      taskTitleValueFormatTruncate: 100,
      include: [filesOf(name)],
      // Clusters are mostly idle, so two fit on two cores.
      maxWorkers: twoAtOnce === "files" ? 2 : 1,
      maxConcurrency: twoAtOnce === "tests" ? 2 : 1,
      // Runs after the unit tests, whose CPU load would distort timings.
      sequence: { groupOrder },
      globalSetup: ["fixtures/helpers/live/setup.ts"],
      setupFiles: [PROPERTY_SEED],
      testTimeout: 300_000,
      hookTimeout: 300_000,
    },
  };
}

const config: ViteUserConfig = defineConfig({
  test: {
    // Set explicitly, because Vitest's auto-detected reporter can hide skipped tests.
    reporters: ["default", "./fixtures/helpers/vitest/skip-reporter.ts"],
    // Code that runs in a child process or a thread, such as a drill's worker, is not counted.
    coverage: {
      include: ["harness/**/*.ts"],
      reporter: ["text-summary", "html", "json-summary"],
      reportsDirectory: "reports/coverage",
      reportOnFailure: true,
    },
    projects: [
      onHost({
        name: "unit",
        include: ["{harness,scenarios,fixtures,scripts}/**/*.test.ts"],
        exclude: [...configDefaults.exclude, filesOf("{integration,smoke,live,slow,docker,kubernetes,package}")],
      }),
      onHost({
        name: "integration",
        include: [filesOf("integration")],
        globalSetup: ["fixtures/fakes/workers/bundle-fake-worker.ts"],
      }),
      onMachines("smoke", 2),
      onMachines("live", 3, "files"),
      onMachines("slow", 4),
      {
        test: {
          name: "docker",
          expect: SLOW_POLL,
          include: [filesOf("docker")],
          fileParallelism: false,
          sequence: { groupOrder: 5 },
          testTimeout: 120_000,
          hookTimeout: 120_000,
        },
      },
      {
        test: {
          name: "package",
          include: [filesOf("package")],
          fileParallelism: false,
          sequence: { groupOrder: 6 },
          testTimeout: 300_000,
          hookTimeout: 300_000,
        },
      },
      {
        // Each test starts a cluster of kind.
        test: {
          name: "kubernetes",
          include: [filesOf("kubernetes")],
          fileParallelism: false,
          sequence: { groupOrder: 7 },
          testTimeout: 900_000,
          hookTimeout: 120_000,
        },
      },
      drills({ include: ["scenarios/*/*/drill.ts"], allowSkips: true }),
    ],
  },
});

export default config;
