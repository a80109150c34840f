#!/bin/sh
# Restores the latest backup into the volume that a new release "kaasd" will use, and then logins.json.
# It needs REGISTRY, and the Secret "restic" in HELM_NAMESPACE (default: kafka). See docs/backup.md.
#
# Install the chart and apply the KafkaUsers only after it has succeeded. To try again after a failure, first
# delete the job kaasd-restore, and the partly filled claim data-kaasd-0 if this script has created it.
set -eu
here=$(dirname "$0")
namespace=${HELM_NAMESPACE:-kafka}

[ -f logins.json ] || { echo "logins.json is missing (save-logins.sh writes it)" >&2; exit 1; }
job=$(sed "s|REGISTRY|$REGISTRY|" "$here/restore.yaml")
printf '%s\n' "$job" | kubectl -n "$namespace" create -f -
sh "$here/wait.sh" "$namespace" job/kaasd-restore
kubectl -n "$namespace" create -f logins.json
