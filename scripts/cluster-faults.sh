#!/bin/bash
# Runs the fault tests of cluster mode. Arguments go to "go test".
PACKAGES=./test/e2e/cluster exec "$(dirname "$0")/go-suite.sh" "$@"
