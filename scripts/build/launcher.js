/**
 * Stands in the package as NAME.js for each program and worker, so that a crash names the source file and line. Node's
 * own support for source maps parses each map while it loads the module, which makes every start much slower. This
 * reads a map only when a stack trace names its file.
 */
const { existsSync, readFileSync } = process.getBuiltinModule("node:fs");
const { SourceMap } = process.getBuiltinModule("node:module");
const { fileURLToPath } = process.getBuiltinModule("node:url");

const PLACE_IN_STACK = /(file:\/\/\S+\.js):(\d+):(\d+)/g;
const mapByUrl = new Map();
const formatStack = Error.prepareStackTrace;

function readMap(url) {
  const file = new URL(`${url}.map`);
  return existsSync(file) ? new SourceMap(JSON.parse(readFileSync(file, "utf8"))) : undefined;
}

function placeInSource(place, url, line, column) {
  try {
    if (!mapByUrl.has(url)) mapByUrl.set(url, readMap(url));

    const origin = mapByUrl.get(url)?.findOrigin(Number(line), Number(column));
    if (origin?.fileName === undefined) return place;
    return `${fileURLToPath(new URL(origin.fileName, url))}:${origin.lineNumber}:${origin.columnNumber}`;
  } catch {
    // A damaged map must not replace the error that is being reported.
    return place;
  }
}

Error.prepareStackTrace = (error, callSites) => formatStack(error, callSites).replaceAll(PLACE_IN_STACK, placeInSource);

await import(import.meta.url.replace(/\.js$/, ".bundle.js"));
