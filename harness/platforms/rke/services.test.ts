import { describe, expect, test } from "vitest";
import { dockerRunArgs, NAME_LABEL, servicesOf } from "./services.ts";

const HOSTS = [
  { name: "n1", address: "198.18.0.1" },
  { name: "n2", address: "198.18.0.2" },
];
const images = { etcd: "etcd:1", hyperkube: "hyperkube:1", tools: "tools:1" };
const [host] = HOSTS;
if (host === undefined) throw new Error("no host");
const services = servicesOf({ host, etcdHosts: HOSTS, images, prefix: "" });

describe("servicesOf", () => {
  test("lists RKE's containers in their start order", () => {
    expect(services.map(({ name }) => name)).toEqual([
      "service-sidekick",
      "etcd",
      "kube-apiserver",
      "kube-proxy",
      "kubelet",
      "kube-scheduler",
      "kube-controller-manager",
    ]);
    const needing = services.filter(({ options }) => options.includes("--volumes-from=service-sidekick"));
    expect(needing.map(({ name }) => name)).toEqual(services.slice(2).map(({ name }) => name));
  });

  test("gives all containers but the sidekick a restart policy and the host's network", () => {
    for (const { name, options } of services) {
      const isSidekick = name === "service-sidekick";
      expect(options.includes("--restart=always"), name).toBe(!isSidekick);
      expect(options.includes(isSidekick ? "--network=none" : "--network=host"), name).toBe(true);
    }
  });

  test("names every etcd member, and advertises each client URL only once", () => {
    const [, etcd, apiserver] = services;
    expect(etcd?.command).toContain("--initial-cluster=n1=https://198.18.0.1:2380,n2=https://198.18.0.2:2380");
    expect(apiserver?.command).toContain("--etcd-servers=https://198.18.0.1:2379,https://198.18.0.2:2379");
    const all = HOSTS.flatMap((member) => servicesOf({ host: member, etcdHosts: HOSTS, images, prefix: "" }));
    for (const member of HOSTS) {
      expect(
        all.filter(({ command }) => command.includes(`--advertise-client-urls=https://${member.address}:2379`)),
      ).toMatchObject([{ name: "etcd" }]);
    }
  });

  test("applies the prefix to paths on the host, and not to those in containers", () => {
    const volumesAt = (prefix: "" | "/opt/rke"): readonly string[] =>
      servicesOf({ host, etcdHosts: HOSTS, images, prefix }).flatMap(({ options }) =>
        options.filter((option) => option.startsWith("--volume=") && !option.startsWith("--volume=/var/run")),
      );
    expect(volumesAt("")).toContain("--volume=/var/lib/etcd:/var/lib/rancher/etcd:z");
    expect(volumesAt("")).toContain("--volume=/var/lib/kubelet:/var/lib/kubelet:shared,z");
    expect(volumesAt("").filter((option) => option === "--volume=/etc/kubernetes:/etc/kubernetes:z")).toHaveLength(6);
    expect(volumesAt("/opt/rke")).toEqual(volumesAt("").map((option) => option.replace("=", "=/opt/rke")));
    const commandsAt = (prefix: "" | "/opt/rke"): unknown =>
      servicesOf({ host, etcdHosts: HOSTS, images, prefix }).map(({ command }) => command);
    expect(commandsAt("/opt/rke")).toEqual(commandsAt(""));
  });

  test("passes the name, RKE's label, the image and the command to docker run", () => {
    const [sidekick] = services;
    if (sidekick === undefined) throw new Error("no sidekick");
    expect(dockerRunArgs(sidekick)).toEqual([
      ...["run", "--detach", "--name=service-sidekick", "--network=none", `--label=${NAME_LABEL}=service-sidekick`],
      ...["tools:1", "/bin/bash"],
    ]);
  });
});
