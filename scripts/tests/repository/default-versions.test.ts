/** A platform's default must be a version on which its built-in drills have passed in the nightly run. */
import { expect, test } from "vitest";
import { minorOf } from "../../../harness/core/index.ts";
import { druid, etcd, hypershift, kind, microk8s, rke } from "../../../harness/index.ts";
import {
  ownProgramsOf,
  pinnedVersions,
  requiredPrograms,
  type Platform,
} from "../../../harness/sandbox/cluster/index.ts";
import { defaultVersionOf, programGroupOf } from "../../../harness/sandbox/programs/index.ts";
import lastRuns from "../../nightly/last-runs.json" with { type: "json" };

/** Such as `kubernetes 1.34`, which is how the note of a nightly run begins a version. */
function defaultsOf(platform: Platform): readonly string[] {
  const builtInPrograms = requiredPrograms(platform).filter((name) => !(name in ownProgramsOf(platform)));
  const servers = builtInPrograms.filter((name) => ["etcd", "kube-apiserver"].includes(name));
  const defaults = Object.fromEntries(servers.map((name) => [programGroupOf(name).name, defaultVersionOf(name)]));

  const versions = Object.entries({ ...defaults, ...pinnedVersions(platform) });
  return versions.map(([name, version]) => `${name} ${minorOf(version)}`);
}

test.for([
  { prefix: "etcd-", platform: etcd({}) },
  { prefix: "kubeadm-", platform: kind({}) },
  { prefix: "hypershift-", platform: hypershift({}) },
  { prefix: "druid-", platform: druid({}) },
  { prefix: "microk8s-", platform: microk8s({}) },
  { prefix: "rke-", platform: rke({}) },
])("has passed a drill $prefix* on the platform's default versions", ({ platform, prefix }) => {
  const passedRuns = Object.entries(lastRuns.runs).filter(([, { outcome }]) => outcome === "passed");
  const notes = passedRuns.filter(([row]) => row.startsWith(prefix)).map(([, { note }]) => note);
  const defaults = defaultsOf(platform);

  expect(defaults).not.toEqual([]);
  expect(defaults.filter((version) => !notes.some((note) => note.includes(`${version}.`)))).toEqual([]);
});

test.for(["kube-apiserver", "kubectl"])("downloads the same minor version of %s from every source", (name) => {
  const { conda } = programGroupOf(name);

  expect(minorOf(defaultVersionOf(name))).toBe(minorOf(conda?.version ?? ""));
});
