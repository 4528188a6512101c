# The base of each of Drillbook's builds. ../../docker.ts adds certificates.pem, with the host's CAs, to the context.
ARG BASE=debian:trixie-slim
FROM $BASE
COPY apt.conf certificates.pem /usr/share/drillbook-build/
# Unlike ENV, these end with the next build, so a drill's machines do not trust the host's CAs.
ONBUILD ARG APT_CONFIG=/usr/share/drillbook-build/apt.conf
ONBUILD ARG SSL_CERT_FILE=/usr/share/drillbook-build/certificates.pem
