#!/bin/sh
# Usage: renew-etcd-certificates.sh [--check]
#
# Replaces the certificates of the bundled etcd and their CA. That stops the cluster for a few minutes,
# and loses no data. "helm rollback" cannot go back past it. --check only prints their last day.
#
# To change to Secrets of your own on a running release, run these commands by hand, and add their values to the last.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

case $#:${1:-} in
0:) ;;
1:--check)
  kube get secret kaasd-etcd-member -o 'jsonpath={.data.tls\.crt}' | base64 -d | openssl x509 -noout -enddate
  exit
  ;;
*)
  echo "usage: $0 [--check]" >&2
  exit 2
  ;;
esac

upgrade --reuse-values --set cluster.stopped=true
await_stopped_brokers
kube delete statefulset kaasd-etcd --cascade=foreground --ignore-not-found
kube delete secret kaasd-etcd-member kaasd-etcd-client --ignore-not-found
upgrade --reuse-values --set cluster.stopped=false
