# Restores the latest backup into the volume that a new Helm release "kaasd" will use. See docs/backup.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-kaasd-0}
spec:
  accessModes: [ReadWriteOnce]
  # REPEAT persistence.storageClass and persistence.size from the release's values. null selects the default class.
  storageClassName: null
  resources:
    requests: {storage: 10Gi}
---
apiVersion: batch/v1
kind: Job
metadata: {name: kaasd-restore}
spec:
  backoffLimit: 0
  template:
    spec:
      # REPEAT these four from the release's values. The volume may be bound to the node or zone of this pod.
      tolerations: []
      imagePullSecrets: []
      nodeSelector: {}
      affinity: {}
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: restore
          image: REGISTRY/kaasd-backup:latest
          command: [sh, -euc]
          args:
            - |
              mkdir -m 750 "$KAASD_DATA_DIR" # fails if the volume has data
              restic restore latest --host kaasd --target "$KAASD_DATA_DIR"
              kaasd storage verify "$KAASD_DATA_DIR"
          env:
            - {name: KAASD_DATA_DIR, value: /var/lib/kaasd/data}
            - {name: RESTIC_CACHE_DIR, value: /tmp/restic}
          envFrom:
            - secretRef: {name: restic}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kaasd}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: data-kaasd-0}}
