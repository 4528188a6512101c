#!/usr/bin/env bash
# The steps of one night on Kubernetes. Each container runs one, and each can be repeated after an eviction.
set -euo pipefail

data=${DATA:-/data}
night=$data/nights/${NIGHT:?}
PATH=$PWD/node_modules/.bin:$PATH

# Only this step has the git token, so it runs none of the project's code.
clone() {
  if [ -f "$night/project.tar" ]; then return; fi

  mkdir -p "$data"/{.drillbook-cache,drill-history,reports} "$night/shards"
  find "$data/nights" -mindepth 1 -maxdepth 1 -mtime +1 -exec rm -rf {} +

  # A clone stores the address that it came from, including the token. A clone of that clone does not.
  local private_clone
  private_clone=$(mktemp -d)
  git clone --quiet --bare --depth 1 "${REPOSITORY:?}" "$private_clone"
  git clone --quiet "file://$private_clone" .
  rm -rf "$private_clone"
}

# Every pod unpacks this archive, so all of them have the same commit and the same packages.
install_packages() {
  if [ -f "$night/project.tar" ]; then return; fi

  if [ -f package.json ]; then npm ci --no-audit --no-fund --no-update-notifier; fi
  tar --create --file "$night/project.tar.part" .
  mv "$night/project.tar.part" "$night/project.tar"
}

# The API server's certificate is valid for this address, but not always for the name kubernetes.default.svc.
batch_api() {
  local host=${KUBERNETES_SERVICE_HOST:?}
  if [[ $host == *:* ]]; then host="[$host]"; fi

  curl --silent --show-error --fail-with-body --max-time 30 --noproxy '*' \
    --cacert /api/ca.crt --header @<(echo "Authorization: Bearer $(</api/token)") \
    "https://$host:${KUBERNETES_SERVICE_PORT:?}/apis/batch/v1/namespaces/${NAMESPACE:?}/$1" "${@:2}"
}

# Like `kubectl create job --from=cronjob/drill-shards`. The new Job is deleted together with this pod's Job.
create_job() {
  local job response
  job=$(batch_api cronjobs/drill-shards | jq --arg name "$1" '{ apiVersion, kind: "Job" } + .spec.jobTemplate
    | .metadata.name = $name
    | .metadata.ownerReferences = [{ apiVersion: "batch/v1", kind: "Job", name: env.JOB_NAME, uid: env.NIGHT }]
    | .spec.template.spec.containers[0].env += [
        { name: "NIGHT", value: env.NIGHT },
        { name: "RTO", value: env.RTO },
        { name: "SHARDS", value: (.spec.completions | tostring) }
      ]')

  if response=$(batch_api jobs --json "$job"); then return; fi
  if [ "$(jq --raw-output .reason <<<"$response")" = AlreadyExists ]; then return; fi
  echo "$response" >&2
  return 1
}

run_shards() {
  local name=drill-shards-${NIGHT:0:8}
  create_job "$name"
  echo "Waiting for the Job $name"

  # This is also true if somebody has deleted the Job.
  local has_ended='all(.items[]; any(.status.conditions[]?; .status == "True" and IN(.type; "Complete", "Failed")))'
  until batch_api "jobs?fieldSelector=metadata.name=$name" | jq --exit-status "$has_ended" >/dev/null; do
    sleep 5
  done
}

# The steps without credentials are part of the package, so they are upgraded with it.
run_packaged_step() {
  trap 'exit 143' TERM
  tar --extract --file "$night/project.tar"

  local drillbook
  drillbook=$(realpath "$(command -v drillbook)")
  exec bash "${drillbook%/*}/ci-kubernetes.sh" "$@"
}

case "${1-}" in
clone) clone ;;
install) install_packages ;;
run-shards) run_shards ;;
shard) run_packaged_step shard "__DRILLS__" __OPTIONS__ ;; # append any options for `drillbook run`
report) run_packaged_step report ;;
*)
  echo "Usage: $0 clone | install | run-shards | shard | report" >&2
  exit 2
  ;;
esac
