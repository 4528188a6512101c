import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { fakeMachine, type FakeMachine } from "../../../fixtures/fakes/tools/fake-machine.ts";
import { KUBERNETES } from "./families.ts";
import { inspectTools } from "./inspect.ts";
import { localHost, type ToolHost } from "./program.ts";
import { resolvePrograms } from "./resolve.ts";
import { readPins } from "./source-go.ts";

const NAMES = ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl"];
const PINNED = readPins(KUBERNETES, localHost()).version;
const DEFAULT_VERSION = "1.34.4";

/** A host with the real pins, and a fake Go whose programs report the version from the linker flags. */
function withGo(machine: FakeMachine, linkerFlags = "$1"): ToolHost {
  machine.addProgram(
    "go",
    `if [ "$1" = version ]; then echo "go version go1.26.8 linux/amd64"; exit; fi
     version_in() { local version=${linkerFlags}; version=\${version##*"$2.gitVersion="}; echo "\${version%% *}"; }
     for word; do case "$word" in -ldflags=*) flags=$word ;; esac; done
     server=$(version_in "$flags" k8s.io/component-base/version)
     client=$(version_in "$flags" k8s.io/client-go/pkg/version)
     [ "$server" = "$client" ] || { echo "server $server, client $client" >&2; exit 1; }
     while [ "$1" != -o ]; do shift; done; folder=$2; shift 2
     for package; do
       name=$(basename "$package")
       label=Kubernetes; [ "$name" = kubectl ] && label="Client Version:"
       printf '#!/bin/bash\\necho "%s %s"\\n' "$label" "$server" >"$folder/$name"; chmod +x "$folder/$name"
     done`,
  );

  return { ...machine, pinsDir: localHost().pinsDir };
}

test("pins all Kubernetes modules to the same release", () => {
  const manifest = readFileSync(join(readPins(KUBERNETES, localHost()).folder, "go.mod"), "utf8");
  const replaced = [...manifest.matchAll(/^\t(\S+) => (\S+) v(\S+)$/gm)].map(([, from, to, version]) => ({
    same: from === to,
    version,
  }));

  expect(replaced.length).toBeGreaterThan(20);

  const release = PINNED.replace(/^1\./, "0.");
  expect(replaced.filter(({ same, version }) => !same || version !== release)).toEqual([]);
});

test("builds the default version into the programs, and reports it to doctor", async () => {
  using fake = fakeMachine();
  const machine = withGo(fake);
  const before = (await inspectTools(machine)).find(({ family }) => family === "kubernetes");
  expect(before).toMatchObject({ state: "obtainable", isOptional: true, buildsUnpinned: false });

  const programs = await resolvePrograms(NAMES, { progress() {}, machine });
  expect(programs.map(({ name, version, source }) => [name, version, source])).toEqual(
    NAMES.map((name) => [name, DEFAULT_VERSION, "go"]),
  );

  const after = (await inspectTools(machine)).find(({ family }) => family === "kubernetes");
  expect(after?.state).toBe("ready");
  expect(after?.versions).toContainEqual({ version: DEFAULT_VERSION, built: true, pinned: true });
});

test.for([
  ["1.34", "1.34.4"],
  ["1.37", PINNED],
] as const)("gives the servers and kubectl the pinned release of %s", async ([kubernetes, expected]) => {
  using fake = fakeMachine();
  const programs = await resolvePrograms(NAMES, { progress() {}, machine: withGo(fake), versions: { kubernetes } });

  expect(programs.map(({ version }) => version)).toEqual(NAMES.map(() => expected));
});

test("prefers conda-forge's pinned packages to a build if micromamba is on PATH", async () => {
  using machine = fakeMachine();
  machine.addGo("1.26.8");
  machine.addProgram(
    "micromamba",
    `while [ "$1" != --prefix ]; do shift; done; mkdir -p "$2/bin"; version="\${*: -1}"; version=\${version#*version=}
     [ "$(echo "$*" | grep -oE 'sha256=[0-9a-f]{64}\\]' | wc -l)" = "$(echo "$*" | grep -o 'kubernetes-[a-z]*\\[' | wc -l)" ] || exit 1
     for name in kubectl ${KUBERNETES.programs.map(({ name }) => name).join(" ")}; do
       label=Kubernetes; [ "$name" = kubectl ] && label="Client Version:"
       printf '#!/bin/bash\necho "%s v%s"\n' "$label" "\${version%%,*}" >"$2/bin/$name"; chmod +x "$2/bin/$name"
     done`,
  );

  const programs = await resolvePrograms(NAMES, { progress() {}, machine });
  expect(programs.map(({ version, source }) => `${source} ${version}`)).toEqual(
    NAMES.map(() => `conda ${KUBERNETES.conda?.version}`),
  );
  expect(machine.count("go build")).toBe(0);
});

test("discards a build that does not report its version", async () => {
  using fake = fakeMachine();
  const machine = withGo(fake, "v0.0.0-master");
  await expect(resolvePrograms(NAMES, { progress() {}, machine })).rejects.toMatchObject({ code: "harness" });

  const report = (await inspectTools(machine)).find(({ family }) => family === "kubernetes");
  expect(report).toMatchObject({ state: "obtainable", resolved: [] });
});

test("rejects an unpinned version, and names the pinned ones", async () => {
  using fake = fakeMachine();
  const resolving = resolvePrograms(NAMES, {
    progress() {},
    machine: withGo(fake),
    versions: { kubernetes: "1.36.3" },
  });

  await expect(resolving).rejects.toMatchObject({ code: "usage" });
  await expect(resolving).rejects.toThrow(`the pinned versions are ${PINNED}, 1.34.4.`);
});
