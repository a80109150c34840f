# Uploads an hourly backup of the Helm release "kaasd", a single node. See docs/backup.md.
apiVersion: batch/v1
kind: CronJob
metadata: {name: kaasd-backup}
spec:
  schedule: "0 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        spec:
          # REPEAT these two from the release's values. Otherwise the pod may never start.
          tolerations: []
          imagePullSecrets: []
          # The broker's volume and its control socket work only on its node.
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector: {matchLabels: {statefulset.kubernetes.io/pod-name: kaasd-0}}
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
            - name: backup
              image: REGISTRY/kaasd-backup:latest
              command: [sh, -euc]
              args:
                - |
                  # concurrencyPolicy does not cover a job that is started by hand.
                  exec 9>"$KAASD_DATA_DIR.lock"
                  flock 9
                  copy=$KAASD_DATA_DIR/.linked
                  rm -rf "$copy"
                  trap 'rm -rf "$copy"' EXIT
                  kaasd storage backup --link "$copy"
                  restic unlock || true # the stale lock of a killed prune would stop all backups
                  # Only a restore gives a data directory the same salt.key. A setting can give it the same cluster.id.
                  snapshots=$(restic snapshots --json --tag kaasd-hourly)
                  if [ "$snapshots" != '[]' ] && ! restic dump --tag kaasd-hourly latest /salt.key | cmp -s - "$copy/salt.key"; then
                    echo "nothing was uploaded: the latest snapshot is unreadable, or its salt.key is not that of $KAASD_DATA_DIR" \
                      "(if the broker has lost its data, restore it; give a new broker a new repository)" >&2
                    exit 1
                  fi
                  (cd "$copy" && restic backup --host kaasd --tag kaasd-hourly --ignore-ctime .)
                  kaasd storage mark-uploaded "$copy"
                  rm -rf "$copy"
                  restic forget --host kaasd --tag kaasd-hourly --keep-hourly 24 --keep-daily 30 --keep-monthly 12 --prune ||
                    echo "warning: the backup is complete, but old snapshots were not pruned" >&2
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
