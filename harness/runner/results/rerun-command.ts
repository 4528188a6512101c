import { basename, relative } from "node:path";
import { formatLimit, isInside, pathForDisplay, PROGRAM, shellJoin } from "../../core/index.ts";
import { mapSnapFiles } from "../with-values.ts";
import { availableDrills } from "../load/catalogue.ts";
import type { RunRequest } from "../request.ts";

/**
 * The command that repeats a run, with each option that can change its verdict. Undefined if `drillbook run` cannot
 * repeat it: with a runbook outside the project, such as a temporary checkout of `compare`.
 */
export function rerunCommandOf(request: RunRequest, cwd: string): string | undefined {
  const { control, data, drill, load, member, rate, runbook, seed, size, substrate } = request;
  if (runbook !== undefined && !isInside(cwd, runbook)) return undefined;

  const isInCheckout = request.cwd !== undefined && request.cwd !== cwd;
  if (isInCheckout) return undefined;

  const hasName = availableDrills(cwd, request.scenariosDir).some(({ file }) => file === drill.file);
  const args = [hasName ? drill.id : relative(cwd, drill.file), "--seed", String(seed)];

  for (const [flag, path] of Object.entries({ runbook, data, load })) {
    if (path !== undefined) args.push(`--${flag}`, pathForDisplay(path, cwd));
  }

  const values = mapSnapFiles(request.with ?? {}, (file) => pathForDisplay(file, cwd));
  for (const [name, value] of Object.entries(values)) args.push("--with", `${name}=${value}`);

  if (member !== undefined) args.push("--member", member);
  if (size !== undefined) args.push("--size", String(size));
  if (rate !== undefined) args.push("--rate", String(rate));
  if (substrate !== "process") args.push("--substrate", substrate);
  if (control !== "none") args.push("--controls", control);

  return `${PROGRAM} run ${shellJoin(args)}`;
}

/** The options that set a run's conditions apart from the drill's own, except for its data. Files have no directory. */
export function describeConditions(request: RunRequest): string {
  const { load, rate, reaction, upgrade, with: values = {} } = request;
  const names = Object.entries(mapSnapFiles(values, (file) => basename(file)));
  const options = names.map(([name, value]) => `--with ${name}=${value}`).toSorted();

  if (rate !== undefined) options.push(`--rate ${rate}`);
  if (load !== undefined) options.push(`--load ${basename(load)}`);
  if (reaction !== undefined) options.push(`--reaction ${formatLimit(reaction)}`);
  if (upgrade === true) options.push("--upgrade");
  return options.join(" ");
}
