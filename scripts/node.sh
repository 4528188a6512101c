#!/bin/sh
# Starts every npm task: installs the packages if needed, then runs FILE with the Node 24 that is among them.
# Usage, from the root of the clone: sh scripts/node.sh [--omit=dev] FILE [ARGUMENT...]
set -eu

if [ "$1" = --omit=dev ]; then
  shift
  node scripts/setup.mjs --omit=dev
else
  node scripts/setup.mjs
fi

# Use the engine of `npm run docker-engine` while it runs, and its client if the host has none.
socket=/run/drillbook-engine/docker.sock
if [ -w "$socket" ]; then
  export DOCKER_HOST="${DOCKER_HOST:-unix://$socket}"
  export PATH="$PATH:${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/drillbook/docker-engine/programs/usr/bin"
fi

# npm forwards signals only to its direct child, so both package.json and this script use exec.
exec node_modules/.bin/node "$@"
