#!/bin/sh
# Gives the claims that stay Pending another storage class, which "helm upgrade" alone cannot do.
# First set persistence.storageClass or cluster.etcd.storageClass in values.yaml, in the current directory.
# The script deletes only claims that were never bound, and pods that have not started.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

release=app.kubernetes.io/instance=kaasd
kube delete statefulset -l "$release" --cascade=orphan
kube delete pod -l "$release" --field-selector status.phase=Pending
claims=$(kube get pvc -l "$release" -o 'jsonpath={.items[?(@.status.phase=="Pending")].metadata.name}')
for claim in $claims; do
  kube delete pvc "$claim"
done
upgrade --reuse-values --values values.yaml
