# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs CTest for scripts/test.sh and .ci/run. It needs stages.sh.

# run_tests KIND BUILD CTEST_ARGUMENT...: fails if a test fails or is skipped, or if fewer run than tests/count_floor requires of KIND.
# The end of each failed test's output is repeated last, where a truncated log still shows it.
run_tests() {
  local results=$PWD/$2/Testing/results.xml status=0 total skipped floor
  rm -f "$results"
  ctest "${@:3}" --output-junit "$results" --test-output-truncation head || status=$?
  if [ -f "$results" ]; then .ci/ctest.py "$2" "$results" || return; fi
  if [ "$status" -ne 0 ]; then
    if [ -f "$results" ]; then scripts/lib/failed_tests.py "$results"; fi
    return "$status"
  fi

  read -r total skipped < <(python3 - "$results" <<'PY'
import sys
import xml.etree.ElementTree as tree
run = tree.parse(sys.argv[1]).getroot()
print(run.get("tests"), sum(int(run.get(kind, 0)) for kind in ("skipped", "disabled")))
PY
  )
  floor=$(awk -v kind="$1" '$1 == kind { print $2 }' tests/count_floor)
  echo "$1: $total run (minimum $floor), $skipped skipped or disabled"
  [ "$skipped" -eq 0 ] || { echo "No test may be skipped or disabled." >&2; return 1; }
  [ "$total" -ge "$floor" ] || { echo "Fewer $1 ran than tests/count_floor requires." >&2; return 1; }
}

# run_sweeps: runs the exhaustive fault sweeps and the multi-seed simulations, which need the optimised build.
run_sweeps() {
  stage "fault sweeps build" build_preset release sweeps
  stage "fault sweeps" run_tests sweeps build/release --preset sweeps
}
