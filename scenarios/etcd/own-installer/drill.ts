/** The site has no files of etcd. A playbook builds the machines, and the runbook runs it again for a blank one. */
import { defineDrill, etcd, loseMachines } from "drillbook";

export default defineDrill({
  title: "a machine is lost, and the playbook that installed the cluster sets up its replacement",
  proves: "that the installer can add a blank machine to the running cluster, and that no write is lost",
  cluster: etcd({ site: "site" }),
  fault: loseMachines({ targets: "one" }),
  objectives: { rto: "3m", rpo: "0s" },
  membership: { clusterId: "kept" },
});
