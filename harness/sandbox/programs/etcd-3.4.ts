/** Where etcd 3.4 comes from. It has no etcdutl, and Go cannot fetch it, because its tags are no valid module versions. */
import { isAtLeast, type ProgramGroup } from "./program.ts";

/** The version in Debian 12. */
const DEBIAN_VERSION = "3.4.23";

/** The digests of conda-forge's packages, by version. */
const CONDA_DIGESTS: Readonly<Record<string, string>> = {
  "3.4.3": "4c28e1d6d856477de5920cdafbf7feeda71bfac1c148b743fbc22e9e380a977e",
  "3.4.7": "a664361df53ef19e1ebbfef2a22e882474831999233a0ec19efc885070ae75e6",
  "3.4.9": "0576ff96f908e40e249de1af4dba4d3f34f6ff005c83669a9534fb94c1550c0e",
  "3.4.13": "fc221c0e9f5820f106b120af68094d881401ca2283294593e1caaa9ff2090449",
  "3.4.14": "a2e3dab15cb0a7a9005eb21b3371a38fe0686f36f4006bd0a407a67459d7297a",
  "3.4.15": "e38c234948f02401cc3139eec8297ec93497facea90ce69c7d88d12d85c7d13e",
  "3.4.16": "0ecaf7feef2caa0eb0d9f7fb5054c40a54d269167020ec870f8697617361e8a4",
};

/** Adapts etcd's group to a release before 3.5. Returns it unchanged for a later one. */
export function etcdGroupAt(etcd: ProgramGroup, wantedVersion: string): ProgramGroup {
  if (isAtLeast(wantedVersion, etcd.minimum.version)) return etcd;

  const { debian: _debian, go: _go, release, ...common } = etcd;
  const version = wantedVersion === "3.4" ? DEBIAN_VERSION : wantedVersion;
  const group: ProgramGroup = {
    ...common,
    programs: etcd.programs.filter(({ name }) => name !== "etcdutl"),
    minimum: {
      version: "3.4",
      reason: "a drill tests the recovered cluster with a learner, which older versions lack",
    },
    sources: ["release", "path"],
    ...(release && { release: { ...release, version } }),
  };

  if (version === DEBIAN_VERSION) {
    const packages = ["etcd-server", "etcd-client"];
    const debian = { release: "bookworm", version, reason: `it has etcd ${version}`, packages, libraries: [] };
    return { ...group, sources: ["release", "debian", "path"], debian };
  }

  const digest = CONDA_DIGESTS[version];
  if (digest === undefined) return group;
  return { ...group, sources: ["release", "conda", "path"], conda: { version, sha256: { etcd: digest } } };
}
