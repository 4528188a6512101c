/** A component of the control plane does not start. The verdict's downtime shows whether the shop notices. */
import { breakComponent, defineCases, kind } from "drillbook";
import { SHORT_CONTROL } from "../shared.ts";

export default defineCases(
  {
    ...SHORT_CONTROL,
    proves: "that kubeadm writes a working manifest again, and measures whether the application runs on meanwhile",
    cluster: kind(),
    membership: { clusterId: "kept" },
  },
  {
    "api-server": {
      title: "the only API server has a wrong flag, and does not start",
      fault: breakComponent({ component: "kube-apiserver" }),
    },
    "controller-manager": {
      title: "the only controller manager has a wrong flag, and does not start",
      fault: breakComponent({ component: "kube-controller-manager" }),
    },
  },
);
