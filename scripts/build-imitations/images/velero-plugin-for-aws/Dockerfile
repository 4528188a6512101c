# Stands in for the official image velero/velero-plugin-for-aws: an init container that hands Velero its plugin.
FROM scratch
COPY velero-plugin-for-aws /plugins/
COPY cp-plugin /bin/
USER 65532:65532
ENTRYPOINT ["/bin/cp-plugin", "/plugins/velero-plugin-for-aws", "/target/velero-plugin-for-aws"]
