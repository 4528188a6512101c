# Drillbook with everything that drills on etcd and dqlite need. `npm run image` prepares the context and builds it.
FROM debian:trixie-slim
# A drill's machines use this image's /usr, so runbooks can call whatever is installed here.
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
    ca-certificates curl git iproute2 jq openssh-client openssh-server openssl procps rsync sudo systemd \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb /etc/ssh/ssh_host_* \
  && git config --system safe.directory /project
ADD node.tgz /opt/node/
COPY cache /root/.cache/drillbook
COPY dist /opt/drillbook
COPY entrypoint /opt/entrypoint
ENV PATH=/opt/node/package/bin:$PATH \
  DRILLBOOK_COMMAND='docker run --rm --privileged -v "$PWD:/project" drillbook'
RUN chmod -R go-w /root/.cache /opt \
  && ln -s /opt/drillbook/harness/cli/drillbook.js /usr/local/bin/drillbook \
  && chmod +x /opt/drillbook/harness/cli/drillbook.js \
  && drillbook install sshd sudo etcd dqlite k6
WORKDIR /project
ENTRYPOINT ["bash", "/opt/entrypoint"]
CMD ["--help"]
