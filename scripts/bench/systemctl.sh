#!/usr/bin/env bash
# Stands in for `systemctl` in a member's folder. It waits for etcd's "ready" log line instead of a notification.
is_running() { grep -qs '^State:[[:space:]]*[^Z[:space:]]' "/proc/$(cat etcd.pid 2>/dev/null)/status"; }

start() {
  : >etcd.log
  setsid etcd "$CONFIG_FILE_FLAG" >>etcd.log 2>&1 </dev/null &
  echo $! >etcd.pid
  [ "$1" != --no-block ] || return 0

  until grep -q 'ready to serve client requests' etcd.log; do
    is_running || exit 1
    sleep 0.01
  done
}

stop() {
  kill -TERM "$(cat etcd.pid)"
  while is_running; do sleep 0.01; done
}

case $1 in
  start) start "$2" ;;
  stop) stop ;;
  restart) stop; start ;;
  is-active) is_running || exit 3 ;;
esac
