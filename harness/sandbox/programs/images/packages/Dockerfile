# Adds the `packages` of a site to one of Drillbook's images.
ARG BASE=debian:trixie-slim
FROM $BASE
ARG PACKAGES
# Without Pattern-Only, apt reads an unknown name with a dot or a plus as a regular expression.
RUN apt-get update --error-on=any \
  && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends --no-remove \
    --option APT::Cmd::Pattern-Only=true $PACKAGES \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb
