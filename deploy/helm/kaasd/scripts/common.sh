# shellcheck shell=sh
# The other scripts source this file. They work on the release "kaasd" in the namespace HELM_NAMESPACE
# (default: kafka), and upgrade it with the chart that contains them. See docs/kubernetes.md#procedures.
set -eu
scripts=$(dirname "$0")
namespace=${HELM_NAMESPACE:-kafka}

kube() { kubectl -n "$namespace" "$@"; }

upgrade() { helm upgrade kaasd "$scripts/.." -n "$namespace" "$@"; }

await_job() { sh "$scripts/wait.sh" "$namespace" "job/$1"; }

await_stopped_brokers() {
  kube wait pod -l app.kubernetes.io/name=kaasd,app.kubernetes.io/instance=kaasd --for delete --timeout 5m
}
