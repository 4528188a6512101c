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

# npm forwards signals only to its direct child, so both package.json and this script use exec.
exec node_modules/.bin/node "$@"
