#!/bin/bash
# Leaves a machine as `snap install microk8s` does (snap/hooks/install), but starts nothing.
set -eu

# shellcheck source=lib/node.sh
. "${0%/*}/lib/node.sh"
# shellcheck source=lib/identity.sh
. "${0%/*}/lib/identity.sh"

link_commands() {
  local file
  mkdir "$SNAP/bin" /snap/bin
  ln -s /usr/local/bin/{dqlite,k8s-dqlite} "$SNAP/bin/"

  for file in "$SNAP"/verbs/*.sh; do
    file=${file##*/}
    ln -s microk8s "/usr/local/bin/microk8s.${file%.sh}"
  done
  ln -s /usr/local/bin/microk8s* /snap/bin/
}

# These outlast `snap remove`.
if [[ ! -e $SNAP/bin ]]; then
  link_commands
fi

mkdir -p "$BACKEND" "$CERTS" "$SNAP_DATA"/{args,credentials,var/lock} /var/snap/microk8s/common
install -m 660 "$SNAP"/default-args/* "$SNAP_DATA/args/"
touch "$TOKENS" "$NEVER_STARTED_LOCK"
share_with_group "$SNAP_DATA"/{args,credentials,var/lock}

make_certificate "$CERTS/ca" /CN=10.152.183.1 -addext basicConstraints=critical,CA:TRUE
openssl ecparam -name prime256v1 -genkey -noout -out "$CERTS/serviceaccount.key"
issue_credentials

make_cluster_certificate
plan_first_start 127.0.0.1
systemctl enable --quiet "${SERVICES[@]}"
