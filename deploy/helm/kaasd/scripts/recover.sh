#!/bin/sh
# Usage: recover.sh [HELM_FLAG...]
#
# After delete-etcd.sh, starts an empty etcd and rebuilds it from the bucket. Read the warnings that it
# prints, and then run start.sh. docs/cluster-operations.md#recover-after-etcd-has-lost-its-data says
# which clients must restart.
#
# The flags replace --reuse-values. To move from your own etcd to the bundled one, leave your own as it is,
# and change cluster.etcd in values.yaml. Then pass "--values values.yaml" and each --set of your install.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

[ $# -gt 0 ] || set -- --reuse-values
kube delete job kaasd-recover --cascade=foreground --ignore-not-found
upgrade "$@" --set cluster.stopped=true,cluster.job.command=recover
await_job kaasd-recover
