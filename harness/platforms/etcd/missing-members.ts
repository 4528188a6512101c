/** A host whose unit Drillbook does not understand would silently take part without its member. */
import { posix } from "node:path";
import { DrillError, type Site, type SiteHost } from "../../platform-api.ts";
import { listIn, namesOf, type EtcdMember } from "./member.ts";

/** @throws DrillError `usage` for a host that is neither a member nor a spare, although the site shows that it should be. */
export function refuseMissingMembers(members: readonly EtcdMember[], { hosts }: Site): void {
  const memberNames = new Set(members.map(({ host }) => host.name));
  const otherHosts = hosts.filter(({ isSpare, name }) => !isSpare && !memberNames.has(name));

  for (const host of otherHosts) {
    const [problem] = members.flatMap((member) => [...signsOfMembership(host, member)]);
    if (problem === undefined) continue;

    const alternative = `If ${host.name} is not a member, set \`spare: true\` at ${host.place}`;
    throw new DrillError("usage", "input", `${problem}. ${alternative}.`);
  }
}

function* signsOfMembership(host: SiteHost, { host: memberHost, service }: EtcdMember): Generator<string> {
  const unitName = `${service.name}.service`;
  const unit = Object.keys(host.files).find((path) => posix.basename(path) === unitName);
  if (unit !== undefined) {
    const problem = `Drillbook finds no start of etcd through this file, but ${memberHost.name} starts it in ${unitName}`;
    yield `${host.folder}${unit}: ${problem}. Check the file's path, and put etcd itself into its ExecStart=`;
  }

  const peerUrls = listIn(service, "initial-cluster").map((entry) => entry.replace(/^[^=]*=/, ""));
  const peerHosts = new Set(peerUrls.map((url) => URL.parse(url)?.hostname));
  if (namesOf(host).some((name) => peerHosts.has(name.toLowerCase()))) {
    const problem = `no unit of ${host.name} starts etcd, but the initial-cluster of ${memberHost.name} lists it`;
    yield `${host.place}: ${problem}. Add its unit, such as ${host.folder}${service.unitFiles[0]}`;
  }
}
