# Replaces kind's helper images, and is the base of the components' stand-ins.
ARG BASE=debian:trixie-slim
FROM $BASE
RUN apt-get update \
  && apt-get install --yes --no-install-recommends conntrack iproute2 iptables \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb
