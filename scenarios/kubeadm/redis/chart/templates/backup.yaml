apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: backups }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 1Gi } }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: backup }
spec:
  schedule: "{{ .Values.backup.schedule }}"
  suspend: {{ .Values.backup.suspend }}
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: backup
              image: "{{ .Values.image }}"
              workingDir: /backups
              command: [sh, -c, "redis-cli -h redis --rdb new.rdb && mv new.rdb carts.rdb"]
              volumeMounts: [{ name: backups, mountPath: /backups }]
          volumes:
            - { name: backups, persistentVolumeClaim: { claimName: backups } }
