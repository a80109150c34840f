#!/bin/sh
# Usage: wait.sh NAMESPACE job/NAME
#
# Prints the log of a Job and its result. Unlike "kubectl wait", it also ends, with status 1,
# if the Job's pod fails or has not started after START_SECONDS (default: 300).
set -eu
[ $# -eq 2 ] || { echo "usage: $0 NAMESPACE job/NAME" >&2; exit 2; }
namespace=$1
job=${2#*/}
limit=${START_SECONDS:-300}

kube() { kubectl --namespace "$namespace" "$@"; }

fail() {
  # The events name the cause, such as a taint, an image or a rejected pod.
  kube describe "job/$job" | sed -n '/^Events:/,$p' >&2
  kube describe pods --selector "job-name=$job" | sed -n '/^Events:/,/^$/p' >&2
  echo "job $job $1" >&2
  exit 1
}

kube get "job/$job" >/dev/null
deadline=$(($(date +%s) + limit))
until kube get pods --selector "job-name=$job" -o 'jsonpath={.items[*].status.phase}' | grep -Eq 'Running|Succeeded|Failed'; do
  [ "$(date +%s)" -lt "$deadline" ] || fail "has not started after $limit seconds"
  sleep 2
done

# A long stream can break while the Job goes on, so only the Job's status counts.
kube logs --follow "job/$job" || true
while true; do
  counts=$(kube get "job/$job" -o 'jsonpath={.status.succeeded}/{.status.failed}')
  case $counts in
  [1-9]*) break ;;
  */[1-9]*) fail "failed" ;;
  esac
  sleep 2
done
echo "job $job succeeded"
