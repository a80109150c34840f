#!/bin/sh
# Imports a single node into a cluster. Clients cannot connect until you have run start.sh afterward.
#
# First add the "cluster" values to values.yaml in the current directory, together with any that you have
# passed with --set. With TLS, add the brokers' names to the certificate.
# Set quota.scope in "config": cluster keeps each byte rate as it is, and broker allows it on each broker.
#
# The users keep their client files. The claim data-kaasd-0 stays until you delete it.
# Delete the CronJob kaasd-backup too, if you have one.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

import() {
  upgrade --values values.yaml --set cluster.stopped=true,cluster.job.command=import,cluster.job.claim=data-kaasd-0 "$@"
}

# A mistake in the values must not stop the broker.
import --dry-run=server >/dev/null
kube delete statefulset/kaasd job/kaasd-import --cascade=foreground --ignore-not-found
import
await_job kaasd-import
