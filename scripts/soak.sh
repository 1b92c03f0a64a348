#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Hours of crashes against the release build: kill loops and fault loops with new seeds until KILLS random kills were done.
#   scripts/soak.sh [KILLS]   default 2000; stops at the first failure, whose seed and directory are printed
#   scripts/soak.sh --cluster [FAULTS [JOBS]]   default 500, on 3 clusters side by side in network namespaces; needs root
set -euo pipefail
cd "$(dirname "$0")/.."
if [ "${1:-}" = --cluster ]; then
  exec python3 -m tests.integration.cluster.fault_loop --build build/release --faults "${2:-500}" --jobs "${3:-3}"
fi
kills=${1:-2000}
per_loop=200
done_kills=0
while [ "$done_kills" -lt "$kills" ]; do
  python3 -m tests.crash.kill_loop --build build/release --kills "$per_loop" --seed "$RANDOM$RANDOM"
  python3 -m tests.crash.splits_loop --build build/release --kills 50 --seed "$RANDOM$RANDOM"
  python3 -m tests.crash.fault_loop --build build/release --rounds 2 --seed "$RANDOM$RANDOM"
  done_kills=$((done_kills + per_loop))
  echo "soak: $done_kills of $kills random kills"
done
