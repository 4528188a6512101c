#!/bin/bash
# microk8s join (scripts/wrappers/join.py). SSH stands in for HTTPS to the cluster agent.
set -eu

# shellcheck source=../lib/node.sh
. "${0%/*}/../lib/node.sh"
# shellcheck source=../lib/identity.sh
. "${0%/*}/../lib/identity.sh"

parse_flags join "" skip-verify,controlplane "$@"
IFS=/ read -r agent token fingerprint <<<"${words[-1]}"
if [[ " $* " == *" --skip-verify "* ]]; then
  fingerprint=
fi
[[ $agent == *:$AGENT_PORT && ${#token} -ge 32 ]] || fail "Invalid connection: expected HOST:$AGENT_PORT/TOKEN."

answer=$(mktemp -d)
trap 'rm -r "$answer"' EXIT

echo "Contacting cluster at ${agent%:*}"
request=("$SNAP/cluster-agent.sh" "$(machine_address)" "$token" "$fingerprint")
ssh -n "root@${agent%:*}" "${request[*]@Q}" >"$answer/archive"
tar -xf "$answer/archive" -C "$answer"

switch_services stop
# The real one sleeps 10 s here. With the 30 s that kubelite needs to stop, then or just after the join, it took 40 to 60 s.
omit_wait 40 "microk8s join"

cp "$answer"/{ca.crt,ca.key,serviceaccount.key} "$CERTS/"
issue_credentials

# Only the last datastore is kept. A fault that destroys the data also takes the folder.
mkdir -p "$BACKEND"
rm -rf "$BACKEND.backup"
mv "$BACKEND" "$BACKEND.backup"
mkdir "$BACKEND"

cp "$answer"/cluster.* "$BACKEND/"
mapfile -t members < <(addresses_in cluster.yaml)
rm "$BACKEND/cluster.yaml"
plan_first_start "$(machine_address)" "${members[@]}"

# The real one also reports success if the node never becomes a member.
systemctl start "$STORE_SERVICE"
await 60 store_has_opened || true

# With the lock, the API server's service skips its slow check of the certificate, which is new anyway.
touch "$JOINED_LOCK"
switch_services start

echo "Successfully joined the cluster."
