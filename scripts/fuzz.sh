#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the fuzzers of build/fuzz from their committed corpus. Usage: fuzz.sh [SECONDS [NAME]]; the default is 15 seconds for every fuzzer.
# New inputs go to the user's cache, where the next run finds them. It therefore repeats an input that found a fault.
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${1:-15}
mapfile -t programs < <(find build/fuzz/bin -name "${2:-*_fuzz}" -executable 2>/dev/null | sort)
[ ${#programs[@]} -gt 0 ] || { echo "fuzz: no fuzzers in build/fuzz/bin" >&2; exit 1; }

fuzz() {  # program seconds
  local name log corpus seeds=()
  name=$(basename "$1")
  log=build/fuzz/artifacts/$name.log
  corpus=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/fuzz-corpus/$name
  mkdir -p "$corpus" build/fuzz/artifacts
  [ -d "tests/fuzz/corpus/$name" ] && seeds=("tests/fuzz/corpus/$name")
  if ! "$1" -max_total_time="$2" -seed="${SLUICE_TEST_SEED:-0}" -timeout=10 -rss_limit_mb=2048 -verbosity=0 -print_final_stats=1 \
      -artifact_prefix="$corpus/" "$corpus" "${seeds[@]}" >"$log" 2>&1; then
    tail -n 40 "$log" >&2
    echo "fuzz: $name found a fault, see $log" >&2
    return 1
  fi
  echo "fuzz: $name for $2 s, $(grep number_of_executed_units "$log")"
}
export -f fuzz
# As many at a time as there are processors.
printf '%s\n' "${programs[@]}" | xargs -P "$(nproc)" -I PROGRAM bash -c 'fuzz PROGRAM "$1"' fuzz "$seconds"
