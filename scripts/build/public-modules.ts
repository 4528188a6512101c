/** The modules that users import. `exports` in package.json is the only list of them. */
import { posix } from "node:path";
import manifest from "../../package.json" with { type: "json" };

export interface PublicModule {
  /** The key in `exports`, e.g. `./extend`. */
  readonly subpath: string;
  /** What a user imports, e.g. `drillbook/extend`. */
  readonly specifier: string;
  /** Relative to the repository, e.g. `harness/extend.ts`. */
  readonly file: string;
  /** The file's name without its extension, e.g. `extend`. */
  readonly name: string;
}

export const PUBLIC_MODULES: readonly PublicModule[] = Object.entries(manifest.exports).map(([subpath, target]) => ({
  subpath,
  specifier: posix.join(manifest.name, subpath),
  file: posix.normalize(target),
  name: posix.basename(target, ".ts"),
}));
