# Where drills run if they cannot run directly (docs/reference/image.md). harness/runner/in-container/build-image.ts adds the
# packages of npm-packages.json to the context.
ARG BASE=debian:trixie-slim

# Debian's own Go is too old for our programs, and backports are not kept. So it fetches an official toolchain, and
# checks that against Go's checksum database (https://go.dev/doc/toolchain).
FROM $BASE AS go
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates golang-go
# build-image.ts passes GOPROXY as FTP_PROXY, which keeps its password out of the history.
ARG HAS_HIDDEN_GOPROXY
RUN toolchain=$(GOPROXY=${HAS_HIDDEN_GOPROXY:+$FTP_PROXY} GOTOOLCHAIN=go1.26.8 go env GOROOT) && mv "$toolchain" /go

FROM $BASE AS system
# A drill's machines use this /usr, so runbooks can call whatever is installed here.
# Go and gcc build the programs that have no release, such as MicroK8s' datastore.
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
    ca-certificates curl dbus-daemon docker-buildx docker-cli gcc git iproute2 iptables jq libc6-dev make openssh-client \
    openssh-server openssl procps python3 python3-cffi-backend python3-pip rsync sudo systemd systemd-sysv xz-utils \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb /etc/ssh/ssh_host_* \
  && ln -s /usr/local/go/bin/go /usr/local/bin/go \
  && git config --system safe.directory '*'
COPY --from=go /go /usr/local/go
ENV DRILLBOOK_IMAGE=never

# The command mounts its own package, so a new version of Drillbook seldom needs a new image.
FROM system AS runner
ARG TARGETARCH
ADD node-$TARGETARCH.tgz /opt/node/
ADD npm.tgz /opt/npm/
RUN ln -s /opt/node/package/bin/node /usr/local/bin/node \
  && ln -s /opt/npm/package/bin/npm-cli.js /usr/local/bin/npm \
  && ln -s /opt/npm/package/bin/npx-cli.js /usr/local/bin/npx \
  && chmod +x /usr/local/bin/npm /usr/local/bin/npx

# With the package, for jobs that start in the image. `npm run build-image` builds this.
FROM runner AS drillbook
COPY dist /opt/drillbook
RUN ln -s /opt/drillbook/harness/cli/drillbook.js /usr/local/bin/drillbook \
  && chmod +x /usr/local/bin/drillbook
ENV DRILLBOOK_COMMAND=drillbook
CMD ["drillbook", "--help"]
