/** Members that run as systemd services or as Docker containers, each on a machine of its own. */
import { serviceCgroupSuffix, withMemberContainers, type Node } from "../machine/index.ts";
import { clusterNode, hostOf, ownVariablesOf, type NodeGroup, type NodeRequest, type Nodes } from "./nodes.ts";

export async function onMachines(request: NodeRequest): Promise<Nodes> {
  const { cleanup, groups, platform, programs, run, substrate } = request;
  // Prepare one machine at a time. In parallel, RKE's image builds stalled the harness for up to 0.6 s.
  let queue: Promise<unknown> = Promise.resolve();
  const install = async (machine: Node): Promise<void> => {
    const installing = queue.then(async () => platform.install?.(hostOf(machine, run)));
    queue = installing.catch(() => {});
    await installing;
  };
  const createNode = async (group: NodeGroup, name: string) => {
    const {
      member: { disk, runsAs },
      recorder,
    } = group;
    const diskOption = disk && { disk: { path: disk.path, sizeBytes: disk.bytes } };
    const bare = await substrate.createNode({
      name,
      programs,
      addresses: platform.addresses,
      recorder,
      hasDocker: "container" in runsAs,
      ...diskOption,
    });
    const watched =
      "container" in runsAs ? cleanup.use(withMemberContainers(bare, { ...runsAs, recorder, run })) : bare;
    const machine = {
      ...watched,
      installMachine: async () => watched.installMachine().then(async () => install(bare)),
    };
    await install(bare);
    const process = "container" in runsAs ? runsAs.container : "service" in runsAs ? runsAs.service : "";
    const tag = "service" in runsAs && { processTag: serviceCgroupSuffix(run.runId, name, process) };
    const node = clusterNode(request, group, machine, { process, ...tag });
    await bare.export(ownVariablesOf(node));
    return node;
  };
  const creations = groups.flatMap((group) =>
    [...group.members, ...group.spares].map(async (name) => createNode(group, name)),
  );
  const workstation = substrate.createWorkstation({ name: "workstation", programs, addresses: platform.addresses });
  // After an error, let the other machines finish booting before the teardown.
  await Promise.allSettled([...creations, workstation]);
  const nodes = await Promise.all(creations);
  return { nodes, machines: nodes.map(({ machine }) => machine), workstation: await workstation };
}
