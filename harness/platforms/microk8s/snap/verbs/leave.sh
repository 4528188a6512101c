#!/bin/bash
# microk8s leave (scripts/wrappers/leave.py). It keeps no copy of the data, even on the last node of a cluster.
set -eu

# shellcheck source=../lib/node.sh
. "${0%/*}/../lib/node.sh"
# shellcheck source=../lib/identity.sh
. "${0%/*}/../lib/identity.sh"

(($# == 0)) || unsupported microk8s leave "$@"
refuse_if_stopped
[[ -e $JOINED_LOCK ]] || fail "This node is not part of a cluster."

own_address=$(machine_address):$STORE_PORT
members=$(ask_leader 30 .cluster)
member_count=$(wc -l <<<"$members")
if [[ $member_count -gt 1 && $(with_role voter "$members") == "$own_address" ]]; then
  fail "This node is the only voter, so it cannot leave. Remove the others first, or add nodes." 3
fi

switch_services stop
# The real one took a minute: it sleeps twice for 10 s, and kubelite may need 30 s to stop.
omit_wait 50 "microk8s leave"

if [[ $member_count -gt 1 && $members == *"|$own_address|"* ]]; then
  ask_leader 30 ".remove $own_address" || exit 2
fi

rm -rf "$BACKEND"
mkdir "$BACKEND"
if [[ -e $BACKEND.backup/cluster.crt ]]; then
  cp "$BACKEND.backup"/cluster.{crt,key} "$BACKEND/"
else
  make_cluster_certificate
fi
plan_first_start 127.0.0.1

rm "$JOINED_LOCK"
exec "$SNAP/verbs/start.sh"
