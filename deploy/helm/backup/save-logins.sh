#!/bin/sh
# Saves the Secrets that kaasd-sync has generated in HELM_NAMESPACE (default: kafka) to logins.json.
# It needs jq. See docs/backup.md.
#
# It keeps a logins.json of which no Secret is left, as after the loss of the namespace or in the wrong one.
set -eu
umask 077
namespace=${HELM_NAMESPACE:-kafka}
secrets=$(kubectl -n "$namespace" get secrets -l app.kubernetes.io/managed-by=kaasd-sync -o json)
# A new Kubernetes cluster would delete a Secret that names a missing owner.
logins=$(printf %s "$secrets" | jq '.items[].metadata |= {name, labels}')
# A new installation generates Secrets with the same names, so compare their contents.
# shellcheck disable=SC2016 # jq expands these
continues='[$saved[].items[].data] as $old | $old == [] or any(.items[].data; IN($old[]))'
if [ -s logins.json ] && ! printf %s "$logins" | jq -e --slurpfile saved logins.json "$continues" >/dev/null; then
  echo "nothing was saved: logins.json is unreadable, or the namespace $namespace has none of its logins" \
    "(if they are lost, restore them; to save anyway, move the file away)" >&2
  exit 1
fi
printf '%s\n' "$logins" >logins.json.new
mv logins.json.new logins.json
