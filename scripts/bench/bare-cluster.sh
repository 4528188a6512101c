#!/usr/bin/env bash
# Usage: bare-cluster.sh FOLDER [LINE ROLE COMMANDS]...
# Starts three members in FOLDER, kills two, and runs the steps. Prints `NAME START END`, in nanoseconds, for each step.
# This runs on the host, so each path must be relative to a member's folder.
set -e
folder=$1
shift
watchers=()

now() { date +%s%N; }
hostname() { echo "${PWD##*/}"; }
# A runbook's steps call these. All members are folders of one user.
scp() { cp "$1" "$folder/${2/://}"; }
chown() { :; }
url() { echo "https://$SUBNET_PREFIX.${1#n}:$2"; }
all_endpoints=$(url n1 2379),$(url n2 2379),$(url n3 2379)

clean_up() {
  kill -TERM "${watchers[@]}" || true
  cat "$folder"/n?/etcd.pid | xargs kill -KILL || true
}

enter() {
  cd "$folder/$1"
  local address=$SUBNET_PREFIX.${1#n}
  export CLIENT_URL=https://$address:2379 PEER_URL=https://$address:2380
  export ETCDCTL_ENDPOINTS=$CLIENT_URL
}

enter_role() {
  case $1 in
    survivor) enter "$survivor" ;;
    replacement-1) enter "${lost[0]}" ;;
    replacement-2) enter "${lost[1]}" ;;
    workstation) enter n1; ETCDCTL_ENDPOINTS=$all_endpoints ;;
  esac
}

export_role() { export "${1}_NAME=$2" "${1}_CLIENT_URL=$(url "$2" 2379)" "${1}_PEER_URL=$(url "$2" 2380)"; }

# With open watches, as in the drill and in production, a graceful stop of a member that has a leader takes seven seconds.
keep_watching() {
  trap 'kill -KILL $! 2>/dev/null; exit' TERM
  while :; do
    etcdctl watch --prefix by-hand/ >/dev/null 2>&1 </dev/null &
    wait $! || true
    sleep 0.25
  done
}

assert_members_run() (
  for node in n1 n2 n3; do
    enter "$node"
    if systemctl is-active etcd; then continue; fi

    echo "$node has exited: $(tail -n 1 etcd.log)" >&2
    exit 1
  done
)

trap clean_up EXIT
for node in n1 n2 n3; do
  enter "$node"
  if [ -n "$SNAPSHOT" ]; then
    etcdutl snapshot restore "$SNAPSHOT" --skip-hash-check --data-dir=var/lib/etcd --name="$node" \
      --initial-advertise-peer-urls="$PEER_URL" --initial-cluster="n1=$(url n1 2380),n2=$(url n2 2380),n3=$(url n3 2380)"
  fi
  systemctl start --no-block etcd
done
for node in n1 n2 n3; do
  enter "$node"
  until etcdctl --command-timeout=1s put "by-hand/$node" 1 >/dev/null 2>&1; do assert_members_run; done
done

# Wait until the caller has written its keys.
echo provisioned
read -r _

for node in n1 n2 n3; do
  enter "$node"
  keep_watching &
  watchers+=("$!")
done

if [ -n "$SNAPSHOT" ]; then
  enter n1
  mkdir backup
  etcdctl snapshot save backup/snapshot.db
fi

# The leader survives.
enter_role workstation
survivor=$(etcdctl endpoint status | grep ', true, false,' | sed -E 's/.*\.([0-9]):2379.*/n\1/')
mapfile -t lost < <(printf '%s\n' n1 n2 n3 | grep -v "$survivor")
export_role SURVIVOR "$survivor"
export_role REPLACEMENT_1 "${lost[0]}"
export_role REPLACEMENT_2 "${lost[1]}"

for node in "${lost[@]}"; do
  enter "$node"
  kill -KILL "$(cat etcd.pid)"
  rm -rf ./var/lib/etcd
done
enter_role survivor
until etcdctl endpoint status --write-out=fields | grep '^"Leader" : 0$' >/dev/null; do :; done

recovery_start=$(now)
while [ $# -gt 0 ]; do
  step_start=$(now)
  enter_role "$2"
  eval "$3"
  echo "line-$1 $step_start $(now)"
  shift 3
done
echo "total $recovery_start $(now)"
