#!/bin/bash
# `drillbook capture` runs this as root on each host. It prints how etcd or kubeadm is set up there, and only reads.
# It opens no key, no kubeconfig and no data. Of a variable or a key that is no setting, it prints only the name.
# It avoids here-documents and here-strings, for which bash may write temporary files.
set -euo pipefail
export LC_ALL=C PATH=$PATH:/usr/local/bin:/usr/sbin

WITHHELD='<withheld>'
MANIFESTS=/etc/kubernetes/manifests
POD_KEYS=(spec containers name image command args volumeMounts mountPath readOnly volumes hostPath path type)
# The flags and YAML keys that `etcd --help` does not list (server/embed/config.go, 3.5.21 and 3.6.14).
UNLISTED_SETTINGS=(config-file {client,peer}-transport-security allowed-{cn,hostname} skip-client-san-verification
  experimental-snapshot-{catchup,catch-up}-entries)

# The names whose values may leave the machine, between spaces.
allowed=' '

allow() { allowed+="$* "; }
is_allowed() { [[ $allowed == *" $1 "* ]]; }
fail() { echo "$*" >&2 && exit 1; }
read_line() { IFS= read -r "${1?}" || [[ ${!1} ]]; }
property() { systemctl show --property="$2" -- "$1" | cut -d= -f2-; }
pids_of() { grep -slx "$1" /proc/[0-9]*/comm | cut -d/ -f3 || true; }
flag_of() { tr '\0' ' ' <"/proc/$1/cmdline" | sed -En "s/.* --?$2[= ]([^ ]+).*/\1/p"; }

# Withholds the values of flags and variables such as --password, and removes the logins of URLs and of curl or etcdctl.
# etcd's --initial-cluster-token and --auth-token are no credentials, so \x01 hides their names meanwhile.
without_credentials() {
  local name='(pass|passwd|password|passphrase|secret|token|(access|api|secret).?key|discovery|discovery.user)'
  local value=$'(\\\\?"[^"]*"|\'[^\']*\'|[^[:space:]"\']+)'

  sed -Ez "s/(cluster.tok|--auth-tok|ETCD_AUTH_TOK)(en)/\1\x01\2/gI
    s/(--[a-z-]*$name)[ \t]+(\\\\\n[ \t]*)?$value/\1=$WITHHELD/gI
    s/($name=)$value/\1$WITHHELD/gI
    s/([ =]--?(u|user)[= ]+[\"']?[^[:space:]:\"']+:)[^[:space:]\"']+/\1/g
    s/(authorization: *)[^[:space:]\"'][^\n\"']*/\1/gI
    s,://[^/[:space:]]*@,://,g
    s/\x01//g"
}

# Usage: select_variable NAME=VALUE
select_variable() {
  local name=${1%%=*}
  name=${name//[\"\' ]/}
  if is_allowed "$name"; then printf '%s' "$1"; else printf '%s' "$name=$WITHHELD"; fi
}

# Keeps a setting that is commented out, since a runbook may switch it on. Other comments may hold anything.
select_environment() {
  local line next open_quote=$'^[^=]*= *("([^"\\]|\\\\.)*|\'[^\']*)$'

  while read_line line; do
    if [[ $line =~ ^\#+\ *(ETCD_[A-Z0-9_]+)=[^\ ]*$ ]] && is_allowed "${BASH_REMATCH[1]}"; then echo "$line"; fi
    [[ ! $line =~ ^[[:space:]]*[\#\;] ]] || continue

    while [[ $line == *\\ || $line =~ $open_quote ]] && read_line next; do line+=$'\n'$next; done
    if [[ $line =~ ^[[:space:]]*(export )?([A-Za-z_][A-Za-z0-9_]*\ *=.*) ]]; then
      echo "${BASH_REMATCH[1]}$(select_variable "${BASH_REMATCH[2]}")"
    fi
  done
}

select_unit() {
  local line next words assignment=$'(["\']?[A-Za-z_][A-Za-z0-9_]*=)'
  local word=$'^([[:space:]]|\\\\\n)*(("([^"\\]|\\\\.)*"|\'[^\']*\'|\\\\[^\n]|[^[:space:]"\'\\])+)(.*)'

  sed -E '/^\s*[#;]/d' | while read_line line; do
    while [[ $line == *\\ ]] && read_line next; do line+=$'\n'$next; done

    if [[ $line =~ ^[[:space:]]*(SetCredential[A-Za-z]*|StandardInput(Text|Data))\ *= ]]; then
      echo "${BASH_REMATCH[1]}="
    elif [[ $line =~ ^[[:space:]]*Environment\ *=(.*) ]]; then
      line=${BASH_REMATCH[1]} words=''
      while [[ $line =~ $word ]]; do
        next=${BASH_REMATCH[2]} line=${BASH_REMATCH[5]}
        if [[ $next =~ ^$assignment ]]; then words+=" $(select_variable "$next")"; fi
      done
      echo "Environment=${words# }"
    else
      printf '%s\n' "$line"
    fi
  done
}

# Drops the value of each key that is not allowed, with all lines below it.
select_yaml() {
  local line indent hidden_column=-1 inline_map='(^ *|[:-] +|\[)\{ *([^ }]|$)'
  local key=$'^( *(- +)?)["\']?([A-Za-z0-9_][A-Za-z0-9_ ./-]*)["\']?:([[:space:]]|$)'

  sed -E '/^\s*(#|$|---)/d; s/\s+#.*//' | while read_line line; do
    indent=${line%%[! ]*}
    # The items of a list may start in the column of their key.
    [[ $line != "$indent- "* ]] || indent+=' '
    ((hidden_column < 0 || ${#indent} <= hidden_column)) || continue

    hidden_column=-1
    if [[ $line =~ $key ]] && ! is_allowed "${BASH_REMATCH[3]}"; then
      hidden_column=${#BASH_REMATCH[1]}
      line="${BASH_REMATCH[1]}${BASH_REMATCH[3]}: $WITHHELD"
    elif [[ $line =~ $inline_map ]]; then
      fail "A map in braces cannot be searched for settings. Write one key on each line."
    fi
    printf '%s\n' "$line"
  done
}

# Usage: send SELECTOR FILE
send() {
  echo "file $2"
  tr -d '\r' <"$2" | "$1" | without_credentials | cat -s | sed 's/^/|/' || fail "$2 cannot be captured."
}

# Usage: ask_program PID FLAG. The program runs as the user that already runs it, who must not become root this way.
ask_program() {
  local owner
  owner=$(sed -En 's/^[UG]id:\s+([0-9]+).*/\1/p' "/proc/$1/status" | paste -sd:)
  chroot --userspec="$owner" / env -i /proc/self/fd/3 "$2" 3<"/proc/$1/exe" 2>&1
}

describe_etcd() {
  local pid=$1 unit=$2 flags file
  echo "version etcd $(ask_program "$pid" --version | sed -n 's/^etcd Version: //p')"

  flags=$(ask_program "$pid" --help | sed -En 's/^ +--([a-z0-9-]+).*/\1/p' | grep -Evx 'discovery(-token|-user|-password)?' | xargs)
  flags+=" ${UNLISTED_SETTINGS[*]}"
  allow "$flags" "$(echo " $flags" | tr a-z- A-Z_ | sed 's/ / ETCD_/g')"
  allow "$(property "$unit" ExecStart | without_credentials | grep -Eo '\$\{?\w+' | tr -d '{$' | grep -Eiv 'pass|secret' | xargs)"

  send select_unit "$(property "$unit" FragmentPath)"
  for file in $(property "$unit" DropInPaths); do
    if [[ $file == */$unit.d/* ]]; then send select_unit "$file"; fi
  done
  for file in $(property "$unit" EnvironmentFiles | cut -d' ' -f1); do
    if [[ -f $file ]]; then send select_environment "$file"; fi
  done

  file=$(flag_of "$pid" config-file)
  [[ $file ]] || file=$(tr '\0' '\n' <"/proc/$pid/environ" | sed -n 's/^ETCD_CONFIG_FILE=//p')
  [[ $file == /* || ! $file ]] || file=$(readlink "/proc/$pid/cwd")/$file
  if [[ $file ]]; then send select_yaml "$file"; fi
}

describe_control_plane() {
  local pod

  if type etcdctl &>/dev/null; then
    echo "version etcdctl $(env -i PATH="$PATH" ETCDCTL_API=3 etcdctl version | sed -n 's/^etcdctl version: //p')"
  fi

  allow "${POD_KEYS[@]}"
  for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do send select_yaml "$MANIFESTS/$pod.yaml"; done
}

main() {
  local pid unit kubelet name='' members=()
  ((EUID == 0)) || fail "Only root may read etcd's settings."

  for pid in $(pids_of etcd); do
    unit=$(sed -En '\,/system\.slice/,s,.*/([^/]+\.service)$,\1,p' "/proc/$pid/cgroup" | sort -u)
    if [[ $unit ]]; then members+=("$pid $unit"); fi
  done
  kubelet=$(pids_of kubelet | sed -n 1p)

  echo "drillbook capture"
  if [[ -f $MANIFESTS/etcd.yaml ]]; then
    echo "role control-plane"
    describe_control_plane
  elif ((${#members[@]} > 1)); then
    fail "Several services run etcd: ${members[*]#* }. A host of a site has one member."
  elif ((${#members[@]} == 1)); then
    echo "role etcd"
    describe_etcd "${members[0]% *}" "${members[0]#* }"
    kubelet=
  elif [[ $kubelet && ! -f $MANIFESTS/kube-apiserver.yaml ]]; then
    echo "role worker"
  else
    fail "No service of systemd runs etcd here, and kubeadm has no static pod for it."
  fi

  if [[ $kubelet ]]; then
    name=$(flag_of "$kubelet" hostname-override)
    echo "address $(flag_of "$kubelet" node-ip | cut -d, -f1)"
  fi
  echo "name ${name:-$(uname -n)}"
  ip -o -4 address show scope global | sed -E 's/.* inet ([0-9.]+).*/address \1/'
  echo "end"
}

main </dev/null
