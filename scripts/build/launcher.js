/**
 * Stands in the package as NAME.js for each program and worker, so that a crash names the source file and line. Node
 * reads a source map only while it loads the module, so the code is imported afterwards.
 */
import { setSourceMapsSupport } from "node:module";

setSourceMapsSupport(true, { nodeModules: true });
await import(import.meta.url.replace(/\.js$/, ".bundle.js"));
