#!/bin/bash
# Runs a program with the flags of its file in args/ (microk8s-resources/wrappers/run-*-with-args).
# Usage: run-service.sh k8s-dqlite|kube-apiserver
set -eu

# shellcheck source=lib/node.sh
. "${0%/*}/lib/node.sh"
# shellcheck source=lib/identity.sh
. "${0%/*}/lib/identity.sh"

print_node() {
  sed "s/NODE_NAME/$HOSTNAME/; s/NODE_ADDRESS/$(machine_address)/" "$SNAP/node.yaml"
}

# After each start, a kubelet creates its Node, or puts the machine's present address into it.
register_node() {
  local node
  call_api namespaces/default || return

  if ! node=$(call_api "nodes/$HOSTNAME"); then
    print_node | call_api nodes --header "Content-Type: application/yaml" --data-binary @-
  elif [[ $node != *"\"$(machine_address)\""* ]]; then
    print_node | call_api "nodes/$HOSTNAME/status?fieldManager=kubelet&force=true" --request PATCH \
      --header "Content-Type: application/apply-patch+yaml" --data-binary @-
  fi
}

# Only a node outside a cluster gets a certificate for its new address by itself (wrappers/apiservice-kicker).
needs_new_certificate() {
  [[ ! -e $JOINED_LOCK ]] || return
  [[ $(openssl x509 -in "$CERTS/server.crt" -noout -checkip "$(machine_address)") == *"does NOT match"* ]]
}

has_running_api_server() {
  local address
  for address in $(addresses_in cluster.yaml); do
    if is_listening "${address%:*}:${API_URL##*:}"; then return; fi
  done
  return 1
}

# The lock outlasts a crash of the API server, which exits until its datastore has a quorum.
finish_start() {
  await 0 register_node >/dev/null
  if rm "$OUTAGE_LOCK" 2>/dev/null; then
    omit_wait "$CONTROLLERS_DELAY_SECONDS" "the controllers' lease &"
  fi
}

# Before an automatic restart, the unit has already waited.
is_automatic_restart() {
  [[ $(systemctl show --value --property=NRestarts "$STORE_SERVICE") != 0 ]]
}

program=$1
rm -f "$NEVER_STARTED_LOCK" "$STOPPED_LOCK"

# The file has the syntax of a shell, with quotes, comments and variables.
flags=()
eval "flags=(
$(<"$SNAP_DATA/args/$program")
)"

if [[ $program == kube-apiserver ]]; then
  if needs_new_certificate; then
    issue_server_certificate
  fi

  # A drill's machine may lack the default route from which the API server takes its address.
  flags=("--advertise-address=$(machine_address)" "${flags[@]}")
  has_running_api_server || touch "$OUTAGE_LOCK"
  finish_start &
elif ! is_automatic_restart; then
  omit_wait "$STORE_START_DELAY_SECONDS" "k8s-dqlite start"
fi
exec "/usr/local/bin/$program" "${flags[@]}"
