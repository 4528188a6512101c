#!/bin/bash
# Runs on the test host, as root. It runs each of /input/jobs, and fails a job that leaves a kernel setting changed.
set -u

export PATH=/input/bin:$PATH
export XDG_CACHE_HOME=/input/cache

# The kernel changes these by itself. Docker adds and removes the settings of a network's interfaces.
kernel_settings() {
  sysctl --all 2>/dev/null |
    grep --invert-match --extended-regexp '^(kernel\.(random\.|ns_last_pid|pty\.nr)|fs\.([a-z-]+-(nr|state)|quota\.)|net\.netfilter\.nf_conntrack_count)'
  grep --with-filename . /sys/module/nf_conntrack/parameters/hashsize
}

prepare() {
  local volume
  volume=drillbook-$(id --user tester)

  if [[ -e /input/images.tar ]]; then
    echo "Loading the images, which takes some minutes."
    docker load --quiet --input /input/images.tar
  fi
  docker images --no-trunc --format '{{.Repository}}:{{.Tag}} {{.ID}}' >/output/images

  # In Drillbook's image, a user's programs are in a volume.
  docker volume create "$volume" >/dev/null
  volume=$(docker volume inspect --format '{{.Mountpoint}}' "$volume")
  mkdir -p "$volume/cache"
  mount --bind /input/cache "$volume/cache"

  chown --recursive tester: /input/project
  swapon --show
  docker info --format 'Docker {{.ServerVersion}}, cgroup v{{.CgroupVersion}}, {{.CgroupDriver}} driver, {{.SecurityOptions}}'
}

prepare
failed_jobs=()

for job in /input/jobs/*; do
  name=${job#/input/jobs/*-}
  printf '\n== %s\n' "$name"

  settings_before=$(kernel_settings)
  SECONDS=0
  (cd /input/clone && bash -e "$job")
  status=$?

  diff <(echo "$settings_before") <(kernel_settings) || status="$status, and has changed these kernel settings"
  echo "== $name has exited after $SECONDS s with $status"
  [[ $status == 0 ]] || failed_jobs+=("$name")
done

cp --recursive /input/project/reports /output 2>/dev/null
echo "${failed_jobs[*]}" >/output/failed-jobs
