/** The tests of one mutated file. Stryker starts a new worker for each mutant, so no `memoize`d result outlives one. */
import { defineConfig, type ViteUserConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { testsOf } from "./targets.ts";

const tests = testsOf(process.env["MUTATED_FILE"] ?? "");

/** The first failure ends a mutant's run, so the likeliest test goes first. Vitest would start with the longest. */
class InListedOrder extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return tests.flatMap((test) => files.filter(({ moduleId }) => moduleId.endsWith(test)));
  }
}

const config: ViteUserConfig = defineConfig({
  test: {
    include: [...tests],
    isolate: false,
    setupFiles: ["fixtures/property-seed.ts"],
    sequence: { sequencer: InListedOrder },
    // A test that times out on a busy host would kill its mutant. Stryker ends an endless loop by itself.
    testTimeout: 0,
  },
});

export default config;
