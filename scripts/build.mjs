/**
 * Bundles the CLI, its subprocess scripts and the drills, in the repository's layout so that paths work. The argument
 * is a new folder for the result. Default: dist/, which is replaced.
 */
import { cpSync, existsSync, globSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { execa } from "execa";
import { build } from "rolldown";
import { dts } from "rolldown-plugin-dts";

const root = dirname(import.meta.dirname);
const dist = process.argv[2] ?? join(root, "dist");

/** Entry points that are loaded by path. Shared code goes to dist/chunks. */
const ENTRY_POINTS = [
  "harness/index.ts",
  "harness/vitest.ts",
  ...["main", "catalogue", "read-scenarios", "vitest"].map((name) => `harness/cli/${name}.ts`),
  "harness/machine/process/try-machine.ts",
  ...globSync(["harness/**/*worker.ts", "scenarios/*/*/drill.ts"], { cwd: root }),
];

/** Files read at run time. */
const ASSETS = [
  "harness/cli/drillbook.js",
  "harness/**/*.{py,sh,pl}",
  "scenarios/**/*.{md,sh,yaml,yml}",
  "docs/**/*.{md,json,png,svg,yml}",
  "harness/{platforms,cli/templates,tools/images,tools/programs}/**",
  "scenarios/*/commands/*",
];

/** Bundling moves code into chunks, so rewrite `import.meta.url` to each module's original path under dist/. */
const MODULE_URL_PATTERN = /__MODULE_URL__\("([^"]+)"\)/g;
const moduleUrlPlugin = {
  name: "module-url",
  transform: {
    filter: { id: { include: [/\.ts$/], exclude: [/node_modules/] }, code: "import.meta.url" },
    handler: (code, id) => {
      const modulePath = JSON.stringify(relative(root, id).replace(/\.ts$/, ".js"));
      return { code: code.replaceAll("import.meta.url", `__MODULE_URL__(${modulePath})`), map: null };
    },
  },
  renderChunk: (code, { fileName }) => {
    const urlExpression = (_, modulePath) =>
      `new URL(${JSON.stringify(relative(dirname(fileName), modulePath))}, import.meta.url).href`;
    return code.includes("__MODULE_URL__")
      ? { code: code.replace(MODULE_URL_PATTERN, urlExpression), map: null }
      : null;
  },
};

/** Leave out the native addons of ssh2 and cpu-features, which are optional. */
const stubNativeAddonsPlugin = {
  name: "without-native-parts",
  load: {
    filter: { id: /\.node$/ },
    handler: () => ({ code: 'throw new Error("native part left out");', moduleType: "js" }),
  },
};

/** Collects the licences of bundled dependencies. */
const licenceNoticesPlugin = {
  name: "notices",
  generateBundle(_options, bundle) {
    const modules = Object.values(bundle).flatMap((chunk) => (chunk.type === "chunk" ? chunk.moduleIds : []));
    const packageFolders = modules.flatMap((id) => /^\0?(.*\/node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(id)?.[1] ?? []);
    const packageNotices = [...new Set(packageFolders)].sort().map((folder) => {
      const { license, name, version } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
      const files = readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isFile());
      const licenceFiles = files.filter((file) => /^(licen[cs]e|notice|copying)/i.test(file.name));
      return [
        `${name} ${version} (${license})`,
        ...licenceFiles.map((file) => readFileSync(join(folder, file.name), "utf8")),
      ];
    });
    const source = packageNotices.map((part) => part.join("\n\n")).join(`\n\n${"-".repeat(80)}\n\n`);
    this.emitFile({ type: "asset", fileName: "THIRD-PARTY-LICENSES.txt", source });
  },
};

/** zod's package.json points to CommonJS types, which cannot be bundled. */
const zodTypesPlugin = {
  name: "zod-types",
  resolveId: { order: "pre", handler: (id) => (id === "zod" ? join(root, "node_modules/zod/index.d.ts") : null) },
};

if (process.argv[2] === undefined) rmSync(dist, { recursive: true, force: true });
await build({
  cwd: root,
  input: Object.fromEntries(ENTRY_POINTS.map((path) => [path.replace(/\.ts$/, ""), path])),
  platform: "node",
  plugins: [moduleUrlPlugin, stubNativeAddonsPlugin, licenceNoticesPlugin],
  // Define `__dirname` and `__filename`, which the CommonJS dependencies of Testcontainers need.
  transform: { target: "node24", define: { __dirname: "import.meta.dirname", __filename: "import.meta.filename" } },
  logLevel: "warn",
  output: {
    dir: dist,
    format: "esm",
    entryFileNames: "[name].js",
    chunkFileNames: "chunks/[name]-[hash].js",
    minify: true,
  },
});
const declarationsDir = join(dist, "declarations");
const emitFlags = ["--noEmit", "false", "--emitDeclarationOnly", "--noCheck", "--outDir", declarationsDir];
await execa(join(root, "node_modules/.bin/tsc"), ["-p", root, ...emitFlags], { stdio: "inherit" });
await build({
  cwd: root,
  input: Object.fromEntries(["index", "vitest"].map((name) => [name, join(declarationsDir, `harness/${name}.d.ts`)])),
  // No public type uses the Kubernetes client, whose declarations would require @types/node.
  external: [/^node:/, "@kubernetes/client-node"],
  treeshake: { moduleSideEffects: false },
  plugins: [zodTypesPlugin, dts({ dtsOnly: true, generator: "oxc" })],
  output: { dir: join(dist, "harness"), postBanner: '/// <reference lib="esnext.disposable" />' },
});
rmSync(declarationsDir, { recursive: true });
for (const path of globSync(ASSETS, { cwd: root }))
  if (!path.endsWith(".ts") && statSync(join(root, path)).isFile()) cpSync(join(root, path), join(dist, path));
// A runbook that is a function stays as it is, since reports show its lines.
for (const path of globSync("scenarios/*/*/runbook.ts", { cwd: root })) cpSync(join(root, path), join(dist, path));
for (const file of ["README.md", "CHANGELOG.md", "SECURITY.md", "LICENSE"]) cpSync(join(root, file), join(dist, file));
// The package has no sources and no tests, so a link to one becomes its path.
for (const page of globSync(["*.md", "docs/**/*.md"], { cwd: dist })) {
  const unlink = (link, text, target) => {
    const path = join(dirname(page), target);
    return existsSync(join(dist, path)) || !existsSync(join(root, path)) ? link : `${text} (\`${path}\` in a clone)`;
  };
  const markdown = readFileSync(join(dist, page), "utf8");
  writeFileSync(join(dist, page), markdown.replaceAll(/\[([^[\]]+)\]\(([^#:)]+)(?:#[^)]*)?\)/g, unlink));
}
const { bin, description, license, name, type, version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const entryOf = (file) => ({ types: `./harness/${file}.d.ts`, default: `./harness/${file}.js` });
const exports = { ".": entryOf("index"), "./vitest": entryOf("vitest") };
const manifest = { name, version, description, license, type, bin, exports, engines: { node: ">=24" } };
writeFileSync(join(dist, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
