#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs missing packages, builds and runs the tests.
#   scripts/test.sh         the unit tests, the simulations and the short jobs of tests/quick_tests, in the quickstart's build
#   scripts/test.sh --all   those and the end-to-end tests under ASan and UBSan, after tests/servers/*/install.sh; then the fault sweeps
# Fails if a test is skipped or if fewer tests run than tests/count_floor requires.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib/stages.sh
. scripts/lib/ctest.sh

case "$*" in
  "") preset=plain excluded='^(sweep|suite)$' installers=() targets=(all) ;;
  --all) preset=dev excluded='^sweep$' installers=(tests/servers/*/install.sh) targets=(all suite_programs) ;;
  *) echo "usage: scripts/test.sh [--all]" >&2; exit 2 ;;
esac

fix_seed
stage setup scripts/setup.sh
for installer in "${installers[@]}"; do stage "$installer" bash "$installer"; done
stage "$preset build" build_preset "$preset" "${targets[@]}"
stage tests run_tests tests "build/$preset" --preset "$preset" -LE "$excluded"
if [ "$*" = --all ]; then run_sweeps; fi
stage_summary
