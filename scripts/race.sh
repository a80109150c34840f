#!/bin/bash
# Runs the Go tests with the race detector.
set -euo pipefail
cd "$(dirname "$0")/.."
export GORACE=atexit_sleep_ms=0
go=${GO:-go}

# Long simulations, which are slow with the race detector. "make test" runs them.
simulations='CrashAtEveryCall|OnSlowStore|ModelOf|MatchKmsg|AgainstReference|OfManyComponents|RebuildsImage|Kafka(Fetch|Produce)Rate|LongRunRate'

# The race detector crashes if two threads fire timers of one synctest bubble at once
# (golang/go#78156), so the cluster simulations run on one thread. It still finds their
# races, and test/integration runs the same code on several threads.
one_thread='/internal/(cluster|fault|kv|object|metadata|provision|storage/remote)(/|$)'

race() { xargs "$go" test -race -short -skip "$simulations" -timeout 30m "$@"; }

"$go" list ./... | grep -E "$one_thread" | race -cpu 1
"$go" list ./... | grep -Ev "$one_thread" | race
