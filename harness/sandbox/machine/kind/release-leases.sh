#!/bin/bash
# Runs on a node whose kubelet has stopped. Ends its controller manager and scheduler, and gives up the leases that they
# hold, as client-go's ReleaseOnCancel does. Each lease is changed with its component's own credentials.
set -o pipefail

# Usage: release_lease COMPONENT
release_lease() {
  local container
  container=$(crictl ps --quiet --namespace='^kube-system$' --name="^kube-$1\$")
  [[ -n $container ]] && crictl stop --timeout=0 "$container" || return 0

  local kubectl=(kubectl "--kubeconfig=/etc/kubernetes/$1.conf" --request-timeout=5s)
  local path=/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-$1
  local released
  released=$(
    "${kubectl[@]}" get --raw="$path" |
      jq --exit-status 'select(.spec.holderIdentity | startswith($node + "_")) | .spec.holderIdentity = ""' --arg node "$HOSTNAME"
  ) || return 0

  "${kubectl[@]}" replace --raw="$path" --filename=- <<<"$released"
}

release_lease controller-manager &
release_lease scheduler &
wait
