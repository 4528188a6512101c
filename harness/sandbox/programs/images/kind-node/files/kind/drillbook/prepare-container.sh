#!/bin/bash
# runc calls this in each new container's mount namespace, with the container's state as its input
# (https://github.com/opencontainers/runtime-spec/blob/main/config.md#createcontainer-hooks).
#
# With kubeadm's defaults, kube-proxy sizes the host's conntrack table, and exits because a node may not do that. kind's
# configuration turns that off, but a runbook's `kubeadm init` replaces it. So kube-proxy gets plain files instead.
set -eu
export PATH=/usr/sbin:/usr/bin

read -r -d '' state || true
[[ $state == *'"io.kubernetes.cri.container-name":"kube-proxy"'* ]] || exit 0

rootfs=$(jq --raw-output .bundle <<<"$state")/rootfs

for setting in /proc/sys/net/netfilter/nf_conntrack_max /sys/module/nf_conntrack/parameters/hashsize; do
  [[ -e $rootfs$setting ]] || continue

  copy=$rootfs/.${setting##*/}
  cat "$rootfs$setting" >"$copy"
  mount --bind "$copy" "$rootfs$setting"
done
