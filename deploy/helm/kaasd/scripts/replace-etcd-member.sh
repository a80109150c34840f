#!/bin/sh
# Usage: replace-etcd-member.sh POD
#
# Admits a member of the bundled etcd again, with an empty volume. A member that has lost its volume does not
# start, and logs "couldn't find local name". Clients keep running, but can wait a few seconds.
#
# The other two members must be ready. If two have lost their volumes, use delete-etcd.sh and recover.sh instead.
# If the member's node is gone, first delete the Node, or its pod never terminates.
#
# While the ConfigMap kaasd-etcd-join exists, any empty member can start. So if you lose your connection
# during the script, run it again. Do that too if etcd responds with "unhealthy cluster".
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

case $#:${1:-} in
1:kaasd-etcd-0) healthy=kaasd-etcd-1 ;;
1:kaasd-etcd-[12]) healthy=kaasd-etcd-0 ;;
*)
  echo "usage: $0 kaasd-etcd-0|kaasd-etcd-1|kaasd-etcd-2" >&2
  exit 2
  ;;
esac
lost=$1

etcd() { kube exec "$healthy" -- etcdctl --dial-timeout 1m --command-timeout 1m "$@"; }
stop_admitting() { kube delete configmap kaasd-etcd-join --ignore-not-found; }
trap stop_admitting EXIT
trap 'exit 1' HUP INT TERM

stop_admitting
kube wait pod --for condition=Ready --timeout 1m \
  -l "app.kubernetes.io/name=kaasd-etcd,app.kubernetes.io/instance=kaasd,statefulset.kubernetes.io/pod-name notin ($lost)"
list=$(etcd member list)
id=$(echo "$list" | grep "//$lost\." | cut -d, -f1)
if [ -n "$id" ]; then
  etcd member remove "$id"
fi
kube delete pvc "data-$lost" --wait=false --ignore-not-found
kube delete pod "$lost" --ignore-not-found
etcd member add "$lost" --peer-urls "https://$lost.kaasd-etcd.$namespace.svc:2380"
members=$(kube get configmap kaasd-etcd -o 'jsonpath={.data.ETCD_INITIAL_CLUSTER}')
kube create configmap kaasd-etcd-join --from-literal "ETCD_INITIAL_CLUSTER=$members"
kube rollout status statefulset/kaasd-etcd --timeout 10m
