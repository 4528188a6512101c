/** Renders the API reference from the declarations that the package exports. TypeDoc does not support TypeScript 7. */
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { CHECKS } from "../../harness/analysis/judge/index.ts";
import { PUBLIC_MODULES } from "../build/public-modules.ts";
import { reachableDeclarations, type Declaration } from "./declarations.ts";

const ROOT = join(import.meta.dirname, "../..");

/** The sections, each with the files whose declarations it shows. The first match wins. */
const SECTIONS = {
  Drills: /harness\/drill\/(?:phases|observe)\//,
  "Runbooks as code": /harness\/runbook\//,
  Machines: /harness\/sandbox\/machine\//,
  Platforms: /harness\/platforms\//,
  "Your own fault": /\/(?:define-fault|fault|probes|steps|targets|member-files)\./,
  Faults: /harness\/drill\/fault\//,
  Roles: /roles/,
  "Your own platform": /harness\/(?:sandbox\/(?:cluster|site|store)|platform-api)/,
  "Running drills, and results": /harness\/(?:runner\/|analysis\/judge\/|core\/error|from-code|index|vitest)/,
  "Helpers and shared types": /./,
};

const SORTED_CHECK_IDS = Object.keys(CHECKS).toSorted();
const CHECK_ID_UNION = SORTED_CHECK_IDS.map((id) => `"${id}"`).join(" | ");
const FIELD_PER_CHECK = SORTED_CHECK_IDS.map((id) => String.raw`\s+"?${id}"?\?: string;`).join("");

const CHECK_ID_DECLARATION: Declaration = {
  file: "harness/ledger/header.ts",
  text: `/** The ID of a check; see docs/reference/checks.md. */\ntype CheckId = ${CHECK_ID_UNION};`,
};

/** Drops each field's `readonly`, and names the checks' IDs, which the compiler lists wherever they are used. */
function withoutRepetition({ file, text }: Declaration): Declaration {
  const shortText = text
    .replaceAll(/^( +)readonly /gm, "$1")
    .replaceAll(`(${CHECK_ID_UNION})`, "CheckId")
    .replaceAll(CHECK_ID_UNION, "CheckId")
    .replaceAll(RegExp(String.raw`\{${FIELD_PER_CHECK}\s+\}`, "g"), "Partial<Record<CheckId, string>>");

  return { file, text: shortText };
}

/** Writes the declarations that the public API needs. @returns their folder `harness`. */
export async function emitDeclarations(folder: string): Promise<string> {
  const flags =
    "--ignoreConfig --declaration --stripInternal --emitDeclarationOnly --noCheck --strict --module nodenext --types node";
  const files = ["--rootDir", ".", "--outDir", folder, ...PUBLIC_MODULES.map(({ file }) => file)];
  await execa(join(ROOT, "node_modules/.bin/tsc"), [...flags.split(" "), ...files], { cwd: ROOT });

  return join(folder, "harness");
}

export async function apiPage(): Promise<string[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-api-"));
  const harness = await emitDeclarations(folder.path);
  const publicDeclarations = PUBLIC_MODULES.map(({ name }) => join(harness, `${name}.d.ts`));
  const all = [...reachableDeclarations(folder.path, publicDeclarations).map(withoutRepetition), CHECK_ID_DECLARATION];

  const bySection = Object.groupBy(
    all,
    ({ file }) => Object.entries(SECTIONS).find(([, pattern]) => pattern.test(file))?.[0] ?? "",
  );

  return [
    "# API",
    "This page has every export of the package, and every type that they use. Not all of those types are exported. Treat all fields as read-only. `z` is [Zod](https://zod.dev).",
    "Import from `drillbook` to [write a drill](../how-to/write-a-drill.md). The functions for [your own platform](../how-to/add-a-platform.md) or [fault](../how-to/add-a-fault.md), such as `definePlatform`, `defineFault` and the probes, are in `drillbook/extend`. `drills` is in `drillbook/vitest`.",
    ...Object.keys(SECTIONS).map((title) => {
      const texts = bySection[title]?.map(({ text }) => text) ?? [];
      return `## ${title}\n\n\`\`\`ts\n${texts.join("\n\n")}\n\`\`\``;
    }),
  ];
}
