#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs every fuzzer of build/fuzz for SECONDS (default 15) from its committed corpus. New inputs go to build/fuzz/corpus, not into the tree.
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${1:-15}
mapfile -t programs < <(find build/fuzz/bin -name '*_fuzz' -executable 2>/dev/null | sort)
[ ${#programs[@]} -gt 0 ] || { echo "fuzz: no fuzzers in build/fuzz/bin" >&2; exit 1; }

fuzz() {  # program seconds
  local name log seeds=()
  name=$(basename "$1")
  log=build/fuzz/artifacts/$name.log
  mkdir -p "build/fuzz/corpus/$name" build/fuzz/artifacts
  [ -d "tests/fuzz/corpus/$name" ] && seeds=("tests/fuzz/corpus/$name")
  if ! "$1" -max_total_time="$2" -seed="${SLUICE_TEST_SEED:-0}" -timeout=10 -rss_limit_mb=2048 -verbosity=0 -print_final_stats=1 \
      -artifact_prefix=build/fuzz/artifacts/ "build/fuzz/corpus/$name" "${seeds[@]}" >"$log" 2>&1; then
    tail -n 40 "$log" >&2
    echo "fuzz: $name found a fault, see build/fuzz/artifacts" >&2
    return 1
  fi
  echo "fuzz: $name for $2 s, $(grep number_of_executed_units "$log")"
}
export -f fuzz
# As many at a time as there are processors.
printf '%s\n' "${programs[@]}" | xargs -P "$(nproc)" -I PROGRAM bash -c 'fuzz PROGRAM "$1"' fuzz "$seconds"
