#!/bin/sh
# Saves the Secrets that kaasd-sync has generated in HELM_NAMESPACE (default: kafka) to logins.json.
# It needs jq. See docs/backup.md.
set -eu
umask 077
secrets=$(kubectl -n "${HELM_NAMESPACE:-kafka}" get secrets -l app.kubernetes.io/managed-by=kaasd-sync -o json)
# A new Kubernetes cluster would delete a Secret that names a missing owner.
logins=$(printf %s "$secrets" | jq '.items[].metadata |= {name, labels}')
printf '%s\n' "$logins" >logins.json
