# shellcheck shell=bash disable=SC2034
# A node's paths, services and datastore. Only tests set MICROK8S_ROOT.

SNAP=${MICROK8S_ROOT:-}/snap/microk8s/current
SNAP_DATA=${MICROK8S_ROOT:-}/var/snap/microk8s/current
BACKEND=$SNAP_DATA/var/kubernetes/backend
KINE_SOCKET=$BACKEND/kine.sock:12379
CERTS=$SNAP_DATA/certs
CLIENT_CONFIG=$SNAP_DATA/credentials/client.config
TOKENS=$SNAP_DATA/credentials/cluster-tokens.txt

STOPPED_LOCK=$SNAP_DATA/var/lock/stopped.lock
JOINED_LOCK=$SNAP_DATA/var/lock/no-cert-reissue
OUTAGE_LOCK=${MICROK8S_ROOT:-}/run/.drillbook-outage
NEVER_STARTED_LOCK=$SNAP_DATA/var/lock/never-started

STORE_PORT=19001
AGENT_PORT=25000
KEYS_PORT=8001
API_URL=https://127.0.0.1:16443

# The real service sleeps before every start (microk8s-resources/wrappers/run-k8s-dqlite-with-args).
STORE_START_DELAY_SECONDS=6

# After an outage, the controllers wait until their old lease of 60 s has expired (default-args/kube-controller-manager).
CONTROLLERS_DELAY_SECONDS=70

# False if the drill's clients write keys.
has_kubernetes() {
  [[ -e $SNAP/kubectl ]]
}

API_SERVICE=snap.microk8s.daemon-kubelite
STORE_SERVICE=snap.microk8s.daemon-k8s-dqlite
SERVICES=("$STORE_SERVICE")
if has_kubernetes; then
  SERVICES=("$API_SERVICE" "$STORE_SERVICE")
fi

# Usage: fail MESSAGE [EXIT_CODE]
fail() {
  echo "$1" >&2
  exit "${2:-1}"
}

# Tells Drillbook, which then does not blame the runbook (docs/reference/platforms/custom.md).
unsupported() {
  echo "$*" >"${MICROK8S_ROOT:-}/var/tmp/drillbook-unsupported.$(date +%s%N)"
  fail "$1: the simulated platform does not support this command" 2
}

# Reports a wait of the real snap that these scripts leave out. Drillbook counts it against the RTO.
# Usage: omit_wait SECONDS NAME. A name that ends with ` &` is of a wait in the background.
omit_wait() {
  echo "$*" >"${MICROK8S_ROOT:-}/var/tmp/.drillbook-omitted-wait.$(date +%s%N)"
}

# Puts the flags, `--` and the operands into the array `words`.
# Usage: parse_flags VERB SHORT_FLAGS LONG_FLAGS ARGUMENT...
parse_flags() {
  local quoted
  quoted=$(getopt --options "$2" --longoptions "$3" -- "${@:4}") || unsupported microk8s "$1" "${@:4}"
  eval "words=($quoted)"
}
words=()

# Usage: await SECONDS COMMAND... With 0 seconds, it waits forever.
await() {
  local deadline=$((SECONDS + $1))
  until "${@:2}"; do
    (($1 == 0 || SECONDS < deadline)) || return 1
    sleep 0.4
  done
}

refuse_if_stopped() {
  [[ ! -e $STOPPED_LOCK ]] || fail "microk8s is not running, try microk8s start"
}

# One at a time, because an API server needs its datastore to stop.
switch_services() {
  local service
  for service in "${SERVICES[@]}"; do
    systemctl "$@" "$service"
  done
}

# A new machine's own cluster starts only when somebody uses it.
finish_install() {
  [[ -e $NEVER_STARTED_LOCK ]] || return 0

  systemctl start "${SERVICES[@]}"
  await 60 is_ready || true
}

# A running datastore may remove a file meanwhile.
share_with_group() {
  chgrp -fR microk8s "$@" || true
  chmod -fR ug+rwX,o-rwx "$@" || true
}

machine_address() {
  ip -o -4 address show scope global | awk -F'[ /]+' 'NR == 1 { print $4 }'
}

# Prints each HOST:PORT of a YAML file in the data folder.
addresses_in() {
  grep -soE '[0-9.]+:[0-9]+' "$BACKEND/$1"
}

# Usage: is_listening HOST:PORT
is_listening() {
  timeout 1 bash -c ": </dev/tcp/${1/://}" 2>/dev/null
}

# Usage: ask_leader SECONDS COMMAND
ask_leader() {
  timeout "$1" "$SNAP/bin/dqlite" --timeout "${1}000" -s "file://$BACKEND/cluster.yaml" \
    -c "$BACKEND/cluster.crt" -k "$BACKEND/cluster.key" k8s "$2"
}

# Prints those addresses in the output of `.cluster` that have the role. Usage: with_role ROLE MEMBERS
with_role() {
  awk -F'|' -v role="$1" '$3 == role { print $2 }' <<<"$2"
}

# Prints the HOST:PORT of the server that stands in for the API if there is no Kubernetes.
keys_address() {
  local address
  address=$(addresses_in info.yaml)
  echo "${address%:*}:$KEYS_PORT"
}

# The datastore opens for clients once it has joined and found a leader.
store_has_opened() {
  if has_kubernetes; then
    [[ -e $KINE_SOCKET ]]
  else
    is_listening "$(keys_address)"
  fi
}

# For polling, since kubectl takes much more CPU. Usage: call_api PATH CURL_ARGUMENT...
call_api() {
  curl -sf --max-time 5 --cacert "$CERTS/ca.crt" --cert "$CERTS/client.crt" --key "$CERTS/client.key" "${@:2}" "$API_URL/api/v1/$1"
}

admin_kubectl() {
  "$SNAP/kubectl" --kubeconfig="$CLIENT_CONFIG" "$@"
}

# MicroK8s looks for this Service, and for any Node that is ready (scripts/wrappers/common/utils.py).
is_ready() {
  if has_kubernetes; then
    call_api namespaces/default/services/kubernetes >/dev/null && [[ $(call_api nodes) == *KubeletReady* ]]
  else
    store_has_opened && ask_leader 4 .leader &>/dev/null
  fi
}
