#!/bin/bash
# Runs HAProxy for the servers that kind lists for Envoy. kind calls this again each second until it succeeds.
set -e

servers=$(awk '$1 == "address:" && NF == 2 { print "  server", $2, $2 ":6443" }' /home/envoy/cds.yaml)
test -n "$servers"

cat /etc/haproxy/haproxy.cfg - <<<"$servers" >/run/haproxy.cfg
exec haproxy -db -f /run/haproxy.cfg
