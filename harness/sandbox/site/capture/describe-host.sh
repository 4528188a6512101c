#!/bin/bash
# `drillbook capture` runs this as root on each host. It prints how etcd or kubeadm is set up there, and only reads.
# It opens no key, no kubeconfig and no data. Every file that it prints passes through `withhold`.
# etcd's user may be hostile, so nothing that it controls is run or followed as root.
# It avoids here-documents and here-strings, for which bash may write temporary files.
set -euo pipefail
export LC_ALL=C PATH=$PATH:/usr/local/bin:/usr/sbin

MAX_FILE_BYTES=100000
MAX_SYMLINKS=40
# The options with which setpriv switches to the user nobody.
NOBODY=(--reuid=65534 --regid=65534 --clear-groups)
# Where packages and installers put etcd and its tools.
PROGRAM_DIRECTORIES=(/usr/local/{sbin,bin} /usr/{sbin,bin} /snap/bin /root/bin /{opt,usr/local}/*{,/bin})
MANIFESTS=/etc/kubernetes/manifests

fail() { echo "$*" >&2 && exit 1; }
read_line() { IFS= read -r "${1?}" || [[ ${!1} ]]; }
property() { systemctl show --property="$2" -- "$1" | cut -d= -f2-; }
pids_of() { grep -slx "$1" /proc/[0-9]*/comm | cut -d/ -f3 || true; }
flag_of() { tr '\0\n' '  ' <"/proc/$1/cmdline" | sed -En "s/.* --?$2[= ]([^ ]+).*/\1/p"; }
is_plain_path() { [[ $1 =~ ^(/[A-Za-z0-9_][A-Za-z0-9_.@+-]*)+$ ]]; }
id_of() { sed -En "s/^$2:\s+([0-9]+).*/\1/p" "/proc/$1/status"; }

# `capture` replaces these two lines with the files. This script needs only `withhold` and the `learn_` functions.
# shellcheck source-path=SCRIPTDIR
source withhold-arguments.sh
# shellcheck source-path=SCRIPTDIR
source withhold.sh

# Usage: read_as FILE SETPRIV_OPTION...
# The kernel checks that user's permissions, so no symlink gives access to more than the user has.
read_as() {
  env -i PATH="$PATH" setpriv "${@:2}" --no-new-privs \
    dd if="$1" iflag=nonblock,fullblock bs="$MAX_FILE_BYTES" count=1 status=none
}

is_writable_by_others() {
  [[ $(stat -c %u "$1") != 0 ]] || (($(stat -c 0%a "$1") & 022))
}

# Usage: resolve_path FILE
# Sets `resolved` to the path without symlinks, and `is_exposed` to whether another user can change a directory on the way.
# Below such a directory it follows no symlink: it stops, and leaves that symlink in `resolved`.
resolve_path() {
  local rest=$1/ name target symlink_count=0
  resolved='' is_exposed=false

  while [[ $rest ]]; do
    name=${rest%%/*} rest=${rest#*/}
    if [[ $name == .. ]]; then resolved=${resolved%/*}; fi
    [[ $name && $name != . && $name != .. ]] || continue

    if is_writable_by_others "$resolved/"; then is_exposed=true; fi
    resolved+=/$name
    [[ -L $resolved ]] || continue
    [[ $is_exposed == false ]] || return 0

    ((++symlink_count <= MAX_SYMLINKS)) || fail "$1 has a loop of symlinks."
    target=$(readlink "$resolved")
    rest=$target/$rest
    if [[ $target == /* ]]; then resolved=''; else resolved=${resolved%/*}; fi
  done
}

# Usage: read_as_root FILE [MAX_BYTES]
read_as_root() (
  local resolved is_exposed directory
  resolve_path "$1"

  if [[ -L $resolved ]]; then
    # The other user can also rename a symlink of root's into place, so that one may only lead to a public file.
    if [[ $(stat -c %u "$resolved") == 0 ]] && read_as "$1" "${NOBODY[@]}" 2>/dev/null; then return; fi
    fail "$resolved is a symlink that a user other than root could have planted. Check it, and use its target instead."
  fi
  if [[ $is_exposed == true && $(stat -c %h "$resolved") != 1 ]]; then
    fail "$resolved is a hard link that a user other than root could have planted. Check it, and use a copy instead."
  fi

  # A symlink may have been swapped in since the check. So hold the directory open, and let the kernel refuse one in it.
  directory=$(dirname "$resolved")
  cd "$directory" || exit
  [[ $(readlink /proc/self/cwd) == "$directory" ]] || fail "$directory was replaced during the capture."
  dd if="${resolved##*/}" iflag=nofollow,nonblock,count_bytes bs=64K count="${2:-$MAX_FILE_BYTES}" status=none
)

# Usage: read_as_service FILE PID UNIT
read_as_service() {
  local uid gid groups
  uid=$(id_of "$2" Uid)
  gid=$(id_of "$2" Gid)
  groups=$(sed -n "s/^Groups:/$gid/p" "/proc/$2/status" | xargs | tr ' ' ,)

  if [[ $uid != 0 ]]; then
    read_as "$1" --reuid="$uid" --regid="$gid" --groups="$groups" ||
      fail "The user of $3 may not read $1. If it is a symlink, check who made it."
  elif [[ $(property "$3" User) =~ ^(root|0)?$ ]]; then
    read_as_root "$1"
  else
    fail "etcd runs as root, although $3 names another user."
  fi
}

# Usage: send FORMAT READER FILE [READER_ARGUMENT...]
send() {
  local format=$1 file=$3 content
  shift

  # A line break in the name would add lines to the answer.
  [[ $file == /* && $file != *[![:print:]]* ]] || fail "'$file' is not a plain absolute path."
  # A symlink to /dev/null is how systemd masks a drop-in.
  [[ -f $file || $file -ef /dev/null ]] || fail "$file is not a regular file."
  (($(stat -Lc %s "$file") <= MAX_FILE_BYTES)) || fail "$file has more than $MAX_FILE_BYTES bytes."

  content=$("$@") || exit
  # The owner of a directory can rename a key in it, even one that only root may read.
  [[ $content != -----BEGIN* ]] || fail "$file holds a key or a certificate instead of settings."

  echo "file $file"
  printf '%s' "$content" | tr -d '\r' | withhold "$format" | cat -s | sed 's/^/|/' || fail "$file cannot be captured."
}

# Usage: run_copy NAME ARGUMENT <PROGRAM
# Only run_confined calls this, in a mount namespace of its own, so the host sees none of these mounts.
run_copy() {
  local directory
  for directory in /var/tmp /dev/shm /run /tmp; do
    if [[ -d $directory ]]; then mount -n -t tmpfs -o mode=755,size=512m,nosuid tmpfs "$directory"; fi
  done

  # The copy is executable for nobody even if the original is not, and has no setuid bit or file capabilities.
  cat >"/tmp/$1"
  chmod 755 "/tmp/$1"
  cd /
  timeout --signal=KILL 10 setpriv "${NOBODY[@]}" --no-new-privs env -i ETCDCTL_API=3 "/tmp/$1" "$2" </dev/null 2>&1
}

# Usage: run_confined NAME ARGUMENT <PROGRAM
# Runs a program as nobody, without capabilities or a network. Every process that it starts ends with it.
# The callers go by its output, whatever its exit code.
run_confined() {
  local script
  script="$(declare -p NOBODY); $(declare -f run_copy); run_copy $1 $2"
  unshare --mount --propagation private --net --ipc --pid --fork bash -ec "$script" | head -c "$MAX_FILE_BYTES" || true
}

# Usage: version_of NAME ARGUMENT <PROGRAM. Prints nothing if the program reports no version.
version_of() {
  run_confined "$1" "$2" | sed -En "s/^$1 [Vv]ersion: ([0-9A-Za-z.-]+).*/\1/p" | sed -n 1p
}

# Prints the first script among the paths on stdin.
first_script() {
  local path
  while read_line path; do
    if [[ -f $path && $(read_as_root "$path" 2 2>/dev/null) == '#!' ]]; then echo "$path"; fi
  done | sed -n 1p
}

# Usage: program_of UNIT
program_of() { property "$1" ExecStart | sed -En 's/^\{ path=([^ ]+).*/\1/p'; }
# Usage: paths_named_etcd UNIT_PATTERN
paths_named_etcd() { property "$1" ExecStart 2>/dev/null | tr ' ' '\n' | sed -En 's,^(path=)?(/.*/etcd)$,\2,p' || true; }

# Usage: fail_for_wrapper SCRIPT
fail_for_wrapper() {
  fail "$1 is a wrapper script, and its service has no process of etcd itself, as when etcd runs in a container." \
    "Drillbook cannot read etcd's settings from a script. Write the site by hand instead."
}

# Usage: service_of PID. Prints nothing if the process belongs to no system service.
service_of() {
  local cgroup confirmed root
  cgroup=$(sed -En 's,^[0-9]+:(name=systemd)?:((/.*)?/system\.slice/.*\.service)$,\2,p' "/proc/$1/cgroup" | sed -n 1p)
  [[ $cgroup ]] || return 0

  # Users can give their own cgroups any name, so systemd must confirm it.
  confirmed=$(property "${cgroup##*/}" ControlGroup)
  # A shell that Drillbook opens on a drill's machine is outside systemd's cgroup namespace, and sees longer paths.
  root=$(sed -En 's,^0::(.*)/init\.scope$,\1,p' /proc/1/cgroup)
  if [[ $cgroup == "$confirmed" || $cgroup == "$root$confirmed" ]]; then echo "${cgroup##*/}"; fi
}

# Usage: unit_files_of UNIT
unit_files_of() {
  local file
  property "$1" FragmentPath

  # A drop-in for all services belongs to the operating system, unless it names an environment file.
  for file in $(property "$1" DropInPaths); do
    if [[ $file == */$1.d/* || $(read_as_root "$file") == *EnvironmentFile=* ]]; then echo "$file"; fi
  done
}

# Usage: send_unit_files UNIT
send_unit_files() {
  local file files
  mapfile -t files < <(unit_files_of "$1")

  # A command may use a variable that another file sets.
  for file in "${files[@]}"; do learn_variables < <(read_as_root "$file" 2>/dev/null | tr -d '\r'); done
  for file in "${files[@]}"; do send unit read_as_root "$file"; done

  for file in $(property "$1" EnvironmentFiles | cut -d' ' -f1); do
    if [[ -e $file && ! -d $file && ! -c $file ]]; then send environment read_as_root "$file"; fi
  done
}

# Usage: send_configuration PID UNIT
send_configuration() {
  local file
  file=$(flag_of "$1" config-file)
  [[ $file ]] || file=$(tr '\0' '\n' <"/proc/$1/environ" | sed -n 's/^ETCD_CONFIG_FILE=//p')
  [[ $file ]] || return 0

  [[ $file == /* ]] || file=$(property "$2" WorkingDirectory | sed 's,^[^/]*,,')/$file
  send yaml read_as_service "$(realpath --canonicalize-missing --no-symlinks "$file")" "$1" "$2"
}

# Usage: send_programs UNIT PID
# It only tests whether the files exist.
send_programs() {
  local name directory paths directories

  mapfile -t directories < <(
    printf '%s\n' "${PROGRAM_DIRECTORIES[@]}"
    echo "$PATH" | tr : '\n'
    { paths_named_etcd "$1" && readlink "/proc/$2/exe"; } | sed 's,/[^/]*$,,'
  )

  for name in etcd etcdctl etcdutl; do
    paths=''
    for directory in "${directories[@]}"; do
      # With a merged /usr, /bin and /sbin are symlinks, and on Fedora also /usr/sbin.
      [[ ! $directory =~ ^(/usr)?/s?bin$ ]] || directory=$(realpath -m "$directory")
      if is_plain_path "$directory" && [[ -f $directory/$name && -x $directory/$name ]]; then paths+=" $directory/$name"; fi
    done
    echo "program $name$paths"
  done
}

# Usage: send_mounts PID
# The open database and WAL show where the data is. The mounts are this shell's, since a unit's sandbox adds others.
send_mounts() {
  local directory mount_point

  { readlink "/proc/$1"/fd/* || true; } | sed -En 's,/member/(snap/db|wal/[^/]+)$,,p; s,/[^/]+\.wal$,,p' |
    while read_line directory; do
      while read -r _ _ _ _ mount_point _; do
        if is_plain_path "$mount_point" && [[ $directory/ == "$mount_point"/* ]]; then echo "mount $mount_point"; fi
      done </proc/self/mountinfo
    done | sort -u
}

# Usage: send_database_size PID
# It asks for the size of the file that etcd has open, so it neither opens the database nor follows a path to it.
send_database_size() {
  local descriptor

  # A busy etcd has thousands of sockets, and closes some of them during the search.
  for descriptor in "/proc/$1"/fd/*; do
    if [[ -f $descriptor && $(readlink "$descriptor") == */member/snap/db ]]; then
      stat -Lc 'database %s' "$descriptor" 2>/dev/null || true
    fi
  done
}

# Usage: is_etcd_of_manifest PID <MANIFEST
# Another pod on a control plane may run an etcd of its own.
is_etcd_of_manifest() {
  local urls
  urls=$(flag_of "$1" advertise-client-urls 2>/dev/null)
  tr -s "\"' \r" '\n' | grep -Fx -- "--advertise-client-urls=$urls" >/dev/null
}

# Usage: describe_etcd UNIT PID...
describe_etcd() {
  local unit=$1 pid version wrapper
  wrapper=$({ program_of "$unit" && paths_named_etcd "$unit"; } | first_script)

  # A script named etcd gives that name to its shell, too.
  for pid in "${@:2}"; do
    version=$(version_of etcd --version <"/proc/$pid/exe")
    [[ ! $version ]] || break
  done
  [[ $version || ! $wrapper ]] || fail_for_wrapper "$wrapper"
  [[ $version ]] || fail "$unit runs $(readlink "/proc/$pid/exe"), which reported no version of etcd when run as nobody."

  echo "version etcd $version"
  if [[ $wrapper ]]; then echo "wrapper $wrapper"; fi

  send_programs "$unit" "$pid"
  send_mounts "$pid"
  send_database_size "$pid"

  learn_settings "$pid" "$unit"
  send_unit_files "$unit"
  send_configuration "$pid" "$unit"
}

describe_control_plane() {
  local pod etcdctl pid

  if etcdctl=$(type -P etcdctl); then
    echo "version etcdctl $(read_as_root "$etcdctl" 512M | version_of etcdctl version)"
  fi

  for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do
    send manifest read_as_root "$MANIFESTS/$pod.yaml"
  done

  for pid in $(pids_of_root etcd); do
    if read_as_root "$MANIFESTS/etcd.yaml" | is_etcd_of_manifest "$pid"; then send_database_size "$pid"; fi
  done
}

# Usage: pids_of_root NAME
# Any user can name a process kubelet or etcd, and so choose what the host reports.
pids_of_root() {
  local pid
  for pid in $(pids_of "$1"); do
    if [[ $(id_of "$pid" Uid) == 0 ]]; then echo "$pid"; fi
  done
}

look_up_file() {
  if [[ -e $1 ]]; then echo present; else echo absent; fi
}

look_up_program() {
  local directories
  directories=$(printf ':%s' "${PROGRAM_DIRECTORIES[@]}")
  if PATH=$PATH$directories type -P -- "$1" >/dev/null; then echo present; else echo absent; fi
}

look_up_unit() {
  case $(property "$1" LoadState) in
    '') echo unknown ;;
    not-found) echo absent ;;
    *) echo present ;;
  esac
}

look_up_user() {
  local allows_everything='^ *\((ALL|root)( : [^)]*)?\) ([A-Z_]+: )*ALL$'

  if ! getent passwd -- "$1" >/dev/null; then
    echo absent
  elif sudo -n -l -U "$1" 2>/dev/null | grep -E "$allows_everything" >/dev/null; then
    echo sudoer
  else
    echo present
  fi
}

# Usage: send_lookups KIND:NAME...
# The names come from a runbook. They are only looked up: never run, opened or expanded.
send_lookups() {
  local lookup name
  for lookup in "$@"; do
    name=${lookup#*:}
    case $lookup in
      file:/*) echo "found $lookup $(look_up_file "$name")" ;;
      program:*) echo "found $lookup $(look_up_program "$name")" ;;
      unit:*) echo "found $lookup $(look_up_unit "$name")" ;;
      user:*) echo "found $lookup $(look_up_user "$name")" ;;
    esac
  done
}

# Usage: main [KIND:NAME...]
main() {
  local pid unit kubelet wrapper name='' units=() pids=()
  ((EUID == 0)) || fail "Only root may read etcd's settings."
  type setpriv unshare >/dev/null || fail "Install util-linux, which has setpriv and unshare."

  for pid in $(pids_of etcd); do
    unit=$(service_of "$pid")
    [[ $unit ]] || continue

    pids+=("$pid")
    [[ " ${units[*]-} " == *" $unit "* ]] || units+=("$unit")
  done
  kubelet=$(pids_of_root kubelet | sed -n 1p)

  learn_names "$@"

  echo "drillbook capture"
  if [[ -f $MANIFESTS/etcd.yaml ]]; then
    echo "role control-plane"
    describe_control_plane
  elif ((${#units[@]} > 1)); then
    fail "Several services run etcd: ${units[*]}. Drillbook supports only one member per host."
  elif ((${#units[@]} == 1)); then
    echo "role etcd"
    describe_etcd "${units[0]}" "${pids[@]}"
    kubelet=
  elif [[ $kubelet && ! -f $MANIFESTS/kube-apiserver.yaml ]]; then
    echo "role worker"
  else
    wrapper=$(paths_named_etcd '*.service' | first_script)
    [[ ! $wrapper ]] || fail_for_wrapper "$wrapper"
    fail "No service of systemd runs etcd here, and kubeadm has no static pod for it."
  fi

  if [[ $kubelet ]]; then
    name=$(flag_of "$kubelet" hostname-override)
    echo "address $(flag_of "$kubelet" node-ip | cut -d, -f1)"
  fi
  echo "name ${name:-$(uname -n)}"
  ip -o -4 address show scope global | sed -E 's/.* inet ([0-9.]+).*/address \1/'
  send_lookups "$@"
  echo "end"
}

main "$@" </dev/null
