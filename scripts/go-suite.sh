#!/bin/bash
# Runs the Go tests in test/e2e against dist/kaasd and prints a PASS or FAIL line for each.
# Arguments go to "go test".
set -euo pipefail
cd "$(dirname "$0")/.."
KAASD_BINARY=${KAASD_BINARY:-$PWD/dist/kaasd} go test -tags e2e -count=1 -timeout 30m -v "$@" ./test/e2e/... |
  sed -E '/^(=== |PASS$|FAIL)/d; s/^ *--- (PASS|FAIL): /\1  /'
