/**
 * Bundles the CLI, its subprocess scripts and the drills, in the repository's layout so that paths work. The argument
 * is a new folder for the result. Default: dist/, which is replaced.
 */
import { cpSync, existsSync, globSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import http from "node:http";
import { dirname, join, relative, resolve } from "node:path";
import { execa } from "execa";
import { build } from "rolldown";
import { dts } from "rolldown-plugin-dts";
import { billOfMaterials, licenceNotices, packagesOf } from "./build/bundled-packages.ts";
import { PUBLIC_MODULES } from "./build/public-modules.ts";

const root = dirname(import.meta.dirname);
const dist = resolve(root, process.argv[2] ?? "dist");
const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));

/** Entry points that are loaded by path. Shared code goes to dist/chunks. */
const ENTRY_POINTS = [
  ...PUBLIC_MODULES.map(({ file }) => file),
  "harness/cli/main.ts",
  "harness/run-as-test.ts",
  "harness/runner/load/catalogue.ts",
  "harness/runner/load/read-scenarios.ts",
  "harness/sandbox/machine/process/try-machine.ts",
  ...globSync(["harness/**/*worker.ts", "scenarios/*/*/drill.ts"], { cwd: root }),
];

/** Files read at run time. */
const ASSETS = [
  "action.yml",
  "harness/cli/*.js",
  "harness/**/*.{py,sh,pl,css}",
  "harness/analysis/report/html/script.js",
  "scenarios/**/*.{js,md,sh,yaml,yml}",
  "scenarios/*/*/{site,ansible}/**",
  "docs/**/*.{md,json,png,svg,yml}",
  "harness/{platforms,cli/init/templates,sandbox/programs/images,sandbox/programs/pins}/**",
  "scenarios/*/commands/*",
];

const CONTRIBUTOR_DOCS = ["docs/contributing/**", "harness/*/README.md"];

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
  // The files exist only if npm ran the install scripts.
  resolveId: { filter: { id: /\.node$/ }, handler: () => "\0addon.node" },
  load: {
    filter: { id: /\.node$/ },
    handler: () => ({ code: 'throw new Error("native part left out");', moduleType: "js" }),
  },
};

/**
 * An `import` of node:http reads all its exports, and the getter of `WebSocket` then loads Node's copy of undici. That
 * slows the start of every process and thread, so the bundle imports a module that leaves out the getters.
 */
const lazyHttpPlugin = {
  name: "lazy-http",
  resolveId: {
    filter: { id: /^node:http$/ },
    handler: (_id, _importer, { kind }) => (kind === "import-statement" ? "\0lazy-http" : null),
  },
  load: {
    filter: { id: /^\0lazy-http$/ },
    handler: () => {
      const descriptors = Object.getOwnPropertyDescriptors(http);
      const names = Object.keys(http).filter((name) => descriptors[name].get === undefined);
      const code = `const http = process.getBuiltinModule("node:http");
export default http;
export const { ${names.join(", ")} } = http;`;
      return { code, moduleType: "js" };
    },
  },
};

/** zod's package.json points to CommonJS types, which cannot be bundled. */
const zodTypesPlugin = {
  name: "zod-types",
  resolveId: { order: "pre", handler: (id) => (id === "zod" ? join(root, "node_modules/zod/index.d.ts") : null) },
};

if (process.argv[2] === undefined) {
  rmSync(dist, { recursive: true, force: true });
}

const code = await bundleCode();
const types = await bundleTypes();
listBundledPackages([...code.output, ...types.output]);
addLaunchers();
addNodeChecks(code.output);
copyAssets();
replaceLinksToSources();
writeManifest();

async function bundleCode() {
  const outputName = (path) => path.replace(/\.ts$/, isProgram(path) ? ".bundle" : "");

  return build({
    cwd: root,
    input: Object.fromEntries(ENTRY_POINTS.map((path) => [outputName(path), path])),
    platform: "node",
    plugins: [moduleUrlPlugin, stubNativeAddonsPlugin, lazyHttpPlugin],
    // Define `__dirname` and `__filename`, which the CommonJS dependencies of Testcontainers need.
    transform: { target: "node24", define: { __dirname: "import.meta.dirname", __filename: "import.meta.filename" } },
    logLevel: "warn",
    output: {
      dir: dist,
      format: "esm",
      entryFileNames: "[name].js",
      chunkFileNames: "chunks/[name]-[hash].js",
      sourcemap: true,
      sourcemapExcludeSources: true,
      sourcemapPathTransform: sourcePathInPackage,
    },
  });
}

/** Whether an entry point starts a process or a thread. The others are imported. */
function isProgram(path) {
  return path.endsWith("/main.ts") || path.endsWith("worker.ts");
}

/** Names a source as if the package held it, so that a source map has no path of the computer that built it. */
function sourcePathInPackage(source, mapFile) {
  const pathInClone = relative(root, resolve(dirname(mapFile), source));
  return relative(dirname(mapFile), join(dist, pathInClone));
}

function addLaunchers() {
  for (const path of ENTRY_POINTS.filter(isProgram)) {
    cpSync(join(root, "scripts/build/launcher.js"), join(dist, path.replace(/\.ts$/, ".js")));
  }
}

/** Puts a check of Node's version in front of each module that users import. */
function addNodeChecks(chunks) {
  const check = readFileSync(join(root, "scripts/build/require-node.js"), "utf8");

  for (const { name } of PUBLIC_MODULES) {
    const { exports } = chunks.find(({ fileName }) => fileName === `harness/${name}.js`);
    const reexport = `export const { ${exports.join(", ")} } = await import("./${name}.js");\n`;
    writeFileSync(join(dist, `harness/${name}.checked.js`), check + reexport);
  }
}

async function bundleTypes() {
  const declarationsDir = join(dist, "declarations");
  const emitFlags = ["--noEmit", "false", "--emitDeclarationOnly", "--noCheck", "--outDir", declarationsDir];
  await execa(join(root, "node_modules/.bin/tsc"), ["-p", root, ...emitFlags], { stdio: "inherit" });

  const bundle = await build({
    cwd: root,
    input: Object.fromEntries(PUBLIC_MODULES.map(({ name }) => [name, join(declarationsDir, `harness/${name}.d.ts`)])),
    // No public type uses the Kubernetes client, undici or zx, whose declarations would require @types/node.
    external: [/^node:/, "@kubernetes/client-node", "undici", "zx/core"],
    treeshake: { moduleSideEffects: false },
    plugins: [zodTypesPlugin, dts({ dtsOnly: true, generator: "oxc" })],
    output: { dir: join(dist, "harness"), postBanner: '/// <reference lib="esnext.disposable" />' },
  });

  rmSync(declarationsDir, { recursive: true });
  return bundle;
}

function listBundledPackages(outputs) {
  const chunks = outputs.filter(({ type }) => type === "chunk");
  const moduleIds = chunks.flatMap((chunk) => chunk.moduleIds);
  // Our own declarations were written below `dist`, which may itself be in a node_modules folder.
  const packages = packagesOf(moduleIds.filter((id) => !id.startsWith(dist)));

  writeFileSync(join(dist, "THIRD-PARTY-LICENSES.txt"), licenceNotices(packages));
  writeJson("bom.cdx.json", billOfMaterials(manifest, packages));
}

function copyAssets() {
  const isAsset = (path) => !path.endsWith(".ts") && statSync(join(root, path)).isFile();
  const assets = globSync(ASSETS, { cwd: root, exclude: CONTRIBUTOR_DOCS }).filter(isAsset);
  // A runbook that is a function stays as it is, since reports show its lines.
  const runbooks = globSync("scenarios/*/*/runbook.ts", { cwd: root });

  for (const path of [...assets, ...runbooks, "README.md", "CHANGELOG.md", "SECURITY.md", "LICENSE"]) {
    cpSync(join(root, path), join(dist, path));
  }
}

/** Turns the references to files, such as SECURITY.md's to its tests, into inline links. */
function withInlineLinks(markdown) {
  let text = markdown;

  for (const [definition, label, target] of markdown.matchAll(/^\[([\w-]+)\]: ([^\s:]+) ".*"\n/gm)) {
    text = text.replace(definition, "").replaceAll(`][${label}]`, `](${target})`);
  }

  return text;
}

/** The package has no sources, tests or contributors' docs, so a link to one becomes its path. */
function replaceLinksToSources() {
  for (const page of globSync(["*.md", "docs/**/*.md"], { cwd: dist })) {
    const unlink = (link, text, target) => {
      const path = join(dirname(page), target);
      const isOnlyInClone = existsSync(join(root, path)) && !existsSync(join(dist, path));
      return isOnlyInClone ? `${text} (\`${path}\` in a clone)` : link;
    };

    const markdown = withInlineLinks(readFileSync(join(dist, page), "utf8"));
    writeFileSync(join(dist, page), markdown.replaceAll(/\[([^[\]]+)\]\(([^#:)]+)(?:#[^)]*)?\)/g, unlink));
  }
}

function writeManifest() {
  const { bin, description, engines, license, name, type, version } = manifest;
  const entryOf = (file) => ({
    types: `./harness/${file}.d.ts`,
    import: `./harness/${file}.checked.js`,
    default: `./harness/${file}.js`,
  });
  const exports = Object.fromEntries(PUBLIC_MODULES.map((entry) => [entry.subpath, entryOf(entry.name)]));

  writeJson("package.json", {
    name,
    version,
    description,
    license,
    type,
    bin,
    exports,
    engines,
    nodeBinaries: nodeBinaries(),
  });
}

/** The npm packages of Node that the command may fetch (harness/cli/fetch-node.js). */
function nodeBinaries() {
  const { packages } = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8"));

  const pins = Object.keys(manifest.optionalDependencies).map((name) => {
    const { integrity, version } = packages[`node_modules/${name}`];
    return [name, { version, integrity }];
  });
  return Object.fromEntries(pins);
}

function writeJson(file, value) {
  writeFileSync(join(dist, file), `${JSON.stringify(value, null, 2)}\n`);
}
