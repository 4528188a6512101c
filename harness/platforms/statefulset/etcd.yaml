# A plain three-member etcd. Everything here lives in the run's namespace.
apiVersion: v1
kind: Service
metadata: { name: etcd }
spec:
  clusterIP: None
  publishNotReadyAddresses: true # members must find each other before any is ready
  selector: { app: etcd }
  ports: [{ name: peer, port: 2380 }, { name: client, port: 2379 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: etcd }
spec:
  serviceName: etcd
  replicas: 3
  podManagementPolicy: Parallel
  updateStrategy: { type: OnDelete } # a changed template must not restart the healthy members
  selector: { matchLabels: { app: etcd } }
  template:
    metadata:
      labels: { app: etcd }
      annotations: { cluster-autoscaler.kubernetes.io/safe-to-evict: "false", karpenter.sh/do-not-disrupt: "true" }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # the Service's variables would start with ETCD_
      terminationGracePeriodSeconds: 10
      containers:
        - name: etcd
          image: ${IMAGE}
          command:
            - etcd
            - --name=$(POD)
            - --data-dir=/data/etcd
            - --initial-cluster=etcd-0=https://etcd-0.${DOMAIN}:2380,etcd-1=https://etcd-1.${DOMAIN}:2380,etcd-2=https://etcd-2.${DOMAIN}:2380
            - --initial-advertise-peer-urls=https://$(POD).${DOMAIN}:2380
            - --advertise-client-urls=https://$(POD).${DOMAIN}:2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-client-urls=https://0.0.0.0:2379
            - --client-cert-auth
            - --cert-file=/tls/tls.crt
            - --key-file=/tls/tls.key
            - --trusted-ca-file=/tls/ca.crt
            - --peer-client-cert-auth
            - --peer-cert-file=/tls/tls.crt
            - --peer-key-file=/tls/tls.key
            - --peer-trusted-ca-file=/tls/ca.crt
            # A new pod has a new address, which DNS caches hide for 30 s. Peers are known by their certificate.
            - --peer-skip-client-san-verification
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ETCD_INITIAL_CLUSTER_STATE, value: new }
            - { name: ETCDCTL_CACERT, value: /tls/ca.crt }
            - { name: ETCDCTL_CERT, value: /tls/tls.crt }
            - { name: ETCDCTL_KEY, value: /tls/tls.key }
          resources: { requests: { cpu: 100m, memory: 128Mi }, limits: { memory: 512Mi } }
          volumeMounts: [{ name: data, mountPath: /data }, { name: tls, mountPath: /tls }]
      volumes: [{ name: tls, secret: { secretName: etcd-tls } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
# Limits what a runbook can cost or expose.
apiVersion: v1
kind: ResourceQuota
metadata: { name: drill }
spec:
  hard: { pods: 10, requests.storage: 10Gi, services.loadbalancers: 0, services.nodeports: 0 }
