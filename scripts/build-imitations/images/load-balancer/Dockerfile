# Stands in for Envoy, which neither Debian nor conda-forge has.
ARG BASE=debian:trixie-slim
FROM $BASE
RUN apt-get update && apt-get install --yes --no-install-recommends haproxy
COPY envoy.sh /usr/local/bin/envoy
COPY haproxy.cfg /etc/haproxy/
RUN chmod 755 /usr/local/bin/envoy
