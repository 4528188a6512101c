#!/bin/sh
# Usage: follow-pod-log.sh PID <LOG
# Prints a container's log as it grows, until the process PID ends.

# containerd prefixes each line with the time, the stream and a partial-line flag.
# `sed --unbuffered` would read one byte at a time, and so slow down a busy host, on which etcd logs the most.
tail --bytes=+1 --follow=descriptor --pid="$1" --sleep-interval=0.2 |
  perl -pe 'BEGIN { $| = 1 } s/^\S+ std(out|err) [FP] //'
