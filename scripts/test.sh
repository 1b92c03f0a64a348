#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs missing packages, builds and runs the tests: the fault sweeps optimised, the rest under ASan and UBSan.
#   scripts/test.sh         the unit tests, the simulations and the short jobs of tests/quick_tests
#   scripts/test.sh --all   also runs tests/servers/*/install.sh and the end-to-end tests, which have the label `suite`
# Fails if a test is skipped or if fewer tests run than tests/count_floor requires.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib/stages.sh
shopt -s nullglob

case "$*" in
  "") excluded='^(sweep|suite)$' installers=() targets=(all) ;;
  --all) excluded='^sweep$' installers=(tests/servers/*/install.sh) targets=(all suite_programs) ;;
  *) echo "usage: scripts/test.sh [--all]" >&2; exit 2 ;;
esac

# run_tests BUILD CTEST_ARGUMENT...: repeats the end of each failed test's output last, where a truncated log still shows it.
run_tests() {
  local results=$PWD/$1/Testing/results.xml status=0
  rm -f "$results"
  ctest "${@:2}" --output-junit "$results" --test-output-truncation head || status=$?
  if [ -f "$results" ]; then .ci/suites.py --build "$1" margins "$results"; fi
  if [ "$status" -ne 0 ] && [ -f "$results" ]; then scripts/lib/failed_tests.py "$results"; fi
  return "$status"
}

seed_from_commit
stage setup scripts/setup.sh
for installer in "${installers[@]}"; do stage "$installer" bash "$installer"; done
stage "dev build" build_preset dev "${targets[@]}"
stage tests run_tests build/dev --preset dev -LE "$excluded"
stage "fault sweeps build" build_preset release sweeps
stage "fault sweeps" run_tests build/release --preset sweeps

read -r total skipped < <(python3 - build/{dev,release}/Testing/results.xml <<'PY'
import sys
import xml.etree.ElementTree as tree
runs = [tree.parse(path).getroot() for path in sys.argv[1:]]
print(sum(int(run.get("tests")) for run in runs), sum(int(run.get(kind, 0)) for run in runs for kind in ("skipped", "disabled")))
PY
)
floor=$(grep -v '^#' tests/count_floor)
echo "tests: $total run (minimum $floor), $skipped skipped or disabled"
[ "$skipped" -eq 0 ] || { echo "test.sh: no test may be skipped or disabled" >&2; exit 1; }
[ "$total" -ge "$floor" ] || { echo "test.sh: fewer tests ran than tests/count_floor requires" >&2; exit 1; }
stage_summary
