#!/usr/bin/env bash
# The steps of a night on Kubernetes that need no credentials. init/templates/kubernetes.sh has unpacked the project.
set -euo pipefail
shopt -s nullglob

ci=${0%/*}/ci.sh
data=${DATA:-/data}
night=$data/nights/${NIGHT:?}
read -ra rto_arguments <<<"${RTO-}"

link_volume() {
  ln -sT "$night/shards" shards
  ln -sT "$data/drill-history" drill-history
  bash "$ci" ignore-own-files
  echo "Commit: $(git rev-parse HEAD)"
}

# Drillbook refuses a cache that other users can write to, so each pod works with its own copy.
restore_programs() {
  mkdir -p "$1"
  for program in "$data"/.drillbook-cache/*; do cp -r --preserve=timestamps "$program" "$1"; done
  chmod -R go-w "$1"
}

# Each program is copied under a temporary name and then renamed, so that no other pod sees a partial copy.
save_programs() {
  local staging saved
  staging=$(mktemp -d -p "$night") || return

  for program in "$1"/*; do
    saved=$data/.drillbook-cache/${program##*/}
    if [ -e "$saved" ]; then continue; fi
    cp -r --preserve=timestamps "$program" "$staging" && mv -T "$staging/${program##*/}" "$saved"
  done
}

# Arguments: DRILLS_FOLDER [options for drillbook run]
shard() {
  local number=$((${JOB_COMPLETION_INDEX:?} + 1))
  local cache=${XDG_CACHE_HOME:-$HOME/.cache}/drillbook
  trap 'exit 143' TERM
  link_volume
  restore_programs "$cache"

  if [ -n "${RTO-}" ]; then
    # A pod sees all cores of its node, but it has requested only enough for one drill.
    drillbook rto --jobs 1 "${rto_arguments[@]}" --shard "$number/${SHARDS:?}" --out "shards/$number" --resume &
  else
    bash "$ci" run "$1" "$number/${SHARDS:?}" --resume "${@:2}" &
  fi

  # On an eviction, Drillbook gets time to stop the current drill and save its evidence.
  trap 'kill $!; wait; exit 143' TERM
  local status=0
  wait $! || status=$?

  # Kubernetes repeats a pod that fails. That is right after a signal, but not after a failed drill.
  if [ "$status" -gt 128 ]; then exit "$status"; fi
  save_programs "$cache" || echo "Could not save all programs for the next night." >&2
}

report() {
  local status=0
  link_volume

  if [ -n "${RTO-}" ]; then
    rm -rf "$data/rto/$NIGHT"
    drillbook merge shards/* --out "$data/rto/$NIGHT" || status=$?
    if [ -d "$data/rto/$NIGHT" ]; then chmod -R a+rX "$data/rto/$NIGHT"; fi
    exit "$status"
  fi

  # If tonight leaves no verdict, last night's must not appear in its place.
  rm -f "$data"/reports/{index.html,junit.xml,suite.json,summary.md}
  bash "$ci" report || status=$?
  cp -r reports/. "$data/reports"
  drillbook clean --reports-older-than 90d --out "$data/reports"

  # Write the history page again, so that it also links to the runs of earlier nights.
  if drillbook history --max-age 18h --out "$data/reports" >/dev/null; then chmod a+r "$data/reports/history.html"; fi
  exit "$status"
}

case "${1-}" in
shard) shard "${@:2}" ;;
report) report ;;
*)
  echo "Usage: $0 shard DRILLS_FOLDER | report" >&2
  exit 2
  ;;
esac
