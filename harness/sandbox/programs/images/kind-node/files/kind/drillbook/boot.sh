#!/bin/bash
# Runs before kind's entrypoint, at each boot of a node.
# Usage: boot.sh ENTRYPOINT...
set -eu

# The workstation reaches all pods through one node. As for a Service, the answer must take the same way back.
masquerade_forwarded_requests() {
  nft --file - <<NFT
table ip drillbook {
  chain postrouting {
    type nat hook postrouting priority srcnat + 1
    iifname eth0 oifname eth0 masquerade
  }
}
NFT
}

masquerade_forwarded_requests || echo 'The kernel lacks nftables, so the workstation reaches only the pods of the last node.'

# A node is privileged. Drillbook mounts these programs, which keep it from changing the host.
confinement=/kind/drillbook/confinement
cd /
exec bash "$confinement/hide-host.sh" perl "$confinement/confine.pl" "$confinement" "$@"
