/** Programs that only our own checks and tests need. They are pinned and cached like those of a drill. */
import { DrillError } from "../harness/core/index.ts";
import { localHost, type ProgramGroup } from "../harness/sandbox/programs/program.ts";
import { resolveGroup } from "../harness/sandbox/programs/resolve.ts";

/** The exit code of a check whose program is unavailable. */
export const EXIT_SKIPPED = 4;

const TOOLS = {
  act: fromConda("act", "0.2.87", "32940eb809e17dd348468437ac96943f27384018e619afd0945db3a9b1dfe0a6"),
  actionlint: fromConda("actionlint", "1.7.12", "1fff5ee0d83045ef90104ca83f52b4c44feb4ab2036fc7903fe9733f50721209"),
  gh: {
    ...fromConda("gh", "2.102.0", "7c7d9b68063b4a3588190fd82efba2c81a13d361250f4e09e57888ae2ea2cb6f"),
    minimum: { version: "2.40", reason: "older ones read another format of settings" },
  },
  zizmor: fromConda("zizmor", "1.23.1", "80188255dbd17fba8b2f2d84dd0f5fc67c3e4c62ea40618fb561f409488b8355"),
  shellcheck: {
    ...fromConda("shellcheck", "0.11.0", "09335c4ce927c3c47ffbe4f13c18b21cc0bf7b661dba8f7caba699f9e9f26bf3"),
    minimum: { version: "0.9", reason: "older ones were not tried" },
    sources: ["conda", "path", "debian"],
    debian: { reason: "it must fit the host's libraries", packages: ["shellcheck"], libraries: [] },
  },
} satisfies Record<string, ProgramGroup>;

/** Returns the program's path, or prints the remedies. */
export async function findDevTool(
  name: "act" | "actionlint" | "gh" | "shellcheck" | "zizmor",
): Promise<string | undefined> {
  try {
    const [program] = await resolveGroup(TOOLS[name], localHost(), { progress: console.log });
    return program?.path;
  } catch (error) {
    if (!(error instanceof DrillError && error.code === "environment")) throw error;

    console.log(`${name} is unavailable. Install it, or:\n${String(error.cause)}`);
    return undefined;
  }
}

function fromConda(name: string, version: string, sha256: string): ProgramGroup {
  return {
    name,
    programs: [{ name, versionArguments: ["--version"], versionPattern: /(\d+\.\d+\.\d+)/ }],
    minimum: { version, reason: "older ones were not tried" },
    sources: ["conda", "path"],
    isOptional: true,
    conda: { version, sha256: { [name]: sha256 } },
  };
}
