# would you kindly template this file
# would you kindly patch this file
# Stands in for kindnet, under its names. It sets up each node's pod network and routes, and enforces no NetworkPolicy.
apiVersion: v1
kind: ServiceAccount
metadata: { name: kindnet, namespace: kube-system }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: kindnet }
rules: [{ apiGroups: [""], resources: [nodes], verbs: [get, list, watch] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: kindnet }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: kindnet }
subjects: [{ kind: ServiceAccount, name: kindnet, namespace: kube-system }]
---
apiVersion: v1
kind: ConfigMap
metadata: { name: kindnet, namespace: kube-system }
data:
  run.sh: |
    set -u
    # Like kindnetd, prefer the endpoint that kind has added to the pod's variables.
    if [ -n "${CONTROL_PLANE_ENDPOINT:-}" ]; then
      export KUBERNETES_SERVICE_HOST="${CONTROL_PLANE_ENDPOINT%:*}" KUBERNETES_SERVICE_PORT="${CONTROL_PLANE_ENDPOINT##*:}"
    fi
    J='{.metadata.name} {.status.addresses[?(@.type=="InternalIP")].address} {.spec.podCIDR}{"\n"}'
    while :; do
      kubectl get nodes --watch -o "jsonpath=$J" | while read -r name ip cidr; do
        [ -n "$cidr" ] || continue
        if [ "$name" = "$NODE_NAME" ]; then
          cat >/tmp/conflist <<C
    {"cniVersion":"0.4.0","name":"kindnet","plugins":[
     {"type":"ptp","mtu":1500,"ipMasq":false,"ipam":{"type":"host-local","dataDir":"/run/cni-ipam-state","routes":[{"dst":"0.0.0.0/0"}],"ranges":[[{"subnet":"$cidr"}]]}},
     {"type":"portmap","capabilities":{"portMappings":true}}]}
    C
          # Like kindnetd, write the file only at the start and after a change, even if somebody has deleted it.
          cmp -s /tmp/conflist /tmp/written || { cp /tmp/conflist /etc/cni/net.d/10-kindnet.conflist && cp /tmp/conflist /tmp/written; }
          iptables -t nat -C POSTROUTING -s "$cidr" ! -d "$POD_SUBNET" -o eth0 -j MASQUERADE 2>/dev/null || iptables -t nat -A POSTROUTING -s "$cidr" ! -d "$POD_SUBNET" -o eth0 -j MASQUERADE
        else
          ip route replace "$cidr" via "$ip"
        fi
        echo "$name $ip $cidr"
      done
      sleep 2
    done
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: kindnet, namespace: kube-system, labels: { app: kindnet, k8s-app: kindnet, tier: node } }
spec:
  selector: { matchLabels: { app: kindnet } }
  template:
    metadata: { labels: { app: kindnet, k8s-app: kindnet, tier: node } }
    spec:
      hostNetwork: true
      priorityClassName: system-node-critical
      serviceAccountName: kindnet
      tolerations: [{ operator: Exists }]
      containers:
        - name: kindnet-cni
          image: NETWORK_IMAGE
          imagePullPolicy: IfNotPresent
          command: [sh, /cfg/run.sh]
          env:
            - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: POD_SUBNET, value: "{{ .PodSubnet }}" }
          securityContext: { privileged: true }
          resources: { requests: { cpu: 10m, memory: 20Mi } }
          volumeMounts:
            - { name: cni, mountPath: /etc/cni/net.d }
            - { name: cfg, mountPath: /cfg }
            - { name: kubectl, mountPath: /usr/local/bin/kubectl, readOnly: true }
            - { name: lock, mountPath: /run/xtables.lock }
      volumes:
        - { name: cni, hostPath: { path: /etc/cni/net.d } }
        - { name: cfg, configMap: { name: kindnet } }
        - { name: kubectl, hostPath: { path: /usr/bin/kubectl, type: File } }
        - { name: lock, hostPath: { path: /run/xtables.lock, type: FileOrCreate } }
