/** Temporarily degrades the network of two of three etcd members. No runbook is needed. Requires `--substrate docker`. */
import { badNetwork, defineCases, etcd, type DrillDefinition } from "drillbook";

/** The fault lasts several election timeouts (1 s each), so that the leader can change repeatedly. */
const temporary = { forMs: 8000 };
/** The share of packets that are lost. At this rate, TCP still makes slow progress. */
const PACKET_LOSS_SHARE = 0.4;
/** The bandwidth limit. It is far below what the members need to replicate the drill's writes. */
const BITS_PER_SECOND = 256_000;

const SHARED: Partial<DrillDefinition> = {
  runbook: null,
  membership: { clusterId: "kept" },
  cluster: etcd({ members: 3 }),
  // The RTO covers the fault plus TCP's retransmission timeout, which doubles with each retry (tcp(7)).
  objectives: { rto: "40s", rpo: "0s" },
  controls: { selfHealing: "the network recovers" },
};

export default defineCases(SHARED, {
  "packets-lost": {
    title: "two of three etcd members lose 40 % of their inbound packets for a while",
    proves: "that etcd recovers from packet loss without an operator, and loses no acknowledged write",
    fault: badNetwork({ targets: "majority", how: { kind: "lossy", share: PACKET_LOSS_SHARE }, temporary }),
  },
  "slow-line": {
    title: "two of three etcd members send at 256 kbit/s for a while",
    proves: "that etcd recovers from a slow network without an operator, and loses no acknowledged write",
    fault: badNetwork({ targets: "majority", how: { kind: "slow", bitsPerSecond: BITS_PER_SECOND }, temporary }),
  },
});
