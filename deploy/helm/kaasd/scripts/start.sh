#!/bin/sh
# Starts the brokers after import.sh or recover.sh has succeeded.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

upgrade --reuse-values --set cluster.stopped=false,cluster.job.command=
