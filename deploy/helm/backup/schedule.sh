#!/bin/sh
# Builds the image of the backup jobs, installs the CronJob of backup.yaml, and runs it once. See docs/backup.md.
# It needs REGISTRY, restic.env in the current directory, and the image kaasd:latest of the broker's version.
# The release is "kaasd" in the namespace HELM_NAMESPACE (default: kafka).
#
# Run it again after an upgrade of the broker, or a change of backup.yaml. If a job has not finished,
# delete it first, because it keeps the old values and blocks every later run.
set -eu
here=$(dirname "$0")
namespace=${HELM_NAMESPACE:-kafka}
kube() { kubectl -n "$namespace" "$@"; }

docker build -t "$REGISTRY/kaasd-backup" "$here"
docker push "$REGISTRY/kaasd-backup"
secret=$(kube create secret generic restic --from-env-file restic.env --dry-run=client -o json)
# Unlike a plain apply, this keeps no copy of the secret in an annotation.
printf '%s\n' "$secret" | kube apply --server-side -f -
cronjob=$(sed "s|REGISTRY|$REGISTRY|" "$here/backup.yaml")
printf '%s\n' "$cronjob" | kube apply -f -
job=$(kube create job "kaasd-backup-$(date +%s)" --from cronjob/kaasd-backup -o name)
sh "$here/wait.sh" "$namespace" "$job"
