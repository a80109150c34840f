#!/bin/bash
# The parts of rates.sh that measure CPU shares and latencies. e2e.sh runs them alone.
RATES="shares doors raise" exec "$(dirname "$0")/rates.sh"
