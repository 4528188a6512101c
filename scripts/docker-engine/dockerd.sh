#!/bin/sh
# Joins the engine's cgroup, hides the host's shim sockets, and becomes dockerd. Run it in a new mount namespace.
set -eu
cgroup_procs=$1
shim_folder=$2
settings_file=$3

echo $$ >"$cgroup_procs"
mount -t tmpfs none "$shim_folder"
exec dockerd --config-file "$settings_file"
