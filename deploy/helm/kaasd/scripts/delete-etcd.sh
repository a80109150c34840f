#!/bin/sh
# Stops the brokers, and DELETES the bundled etcd with its volumes. Run recover.sh afterward.
# To recover into an etcd of your own, empty it after this script.
#
# If a pod's node is gone, first delete the Node, or the script waits for that pod.
# Under Argo CD, the first step ends only with "argocd app terminate-op APP", once the brokers have stopped.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

upgrade --reuse-values --no-hooks --set cluster.stopped=true,cluster.job.command=
await_stopped_brokers
kube delete statefulset kaasd-etcd --cascade=foreground --ignore-not-found
kube delete pvc -l app.kubernetes.io/name=kaasd-etcd,app.kubernetes.io/instance=kaasd
kube delete configmap kaasd-etcd-formed kaasd-etcd-join --ignore-not-found
