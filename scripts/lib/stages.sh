# SPDX-License-Identifier: Apache-2.0
# stage NAME COMMAND…: runs the command, remembers its minutes; a failure ends the script. stage_summary prints them.
stage_names=()
stage_seconds=()
stage() {
  local name=$1 begin=$SECONDS
  shift
  echo "=== $name"
  "$@" || { local status=$?; echo "=== $name failed with status $status after $((SECONDS - begin)) s" >&2; exit "$status"; }
  stage_names+=("$name")
  stage_seconds+=($((SECONDS - begin)))
}
stage_summary() {
  local i
  echo "--- minutes per stage"
  for i in "${!stage_names[@]}"; do
    printf '%6s  %s\n' "$((stage_seconds[i] / 60)):$(printf %02d $((stage_seconds[i] % 60)))" "${stage_names[i]}"
  done
}
# build_preset PRESET TARGET…: configures the preset with every connector and builds the targets.
build_preset() {
  local preset=$1
  shift
  mkdir -p build
  # .ci/run may be building this preset in the background.
  (flock 9 && cmake --preset "$preset" -DSLUICE_ALL_CONNECTORS=ON && cmake --build --preset "$preset" --target "$@") 9>"build/$preset.lock"
}
# fix_seed: gives the random tests the same seed on every commit, unless SLUICE_TEST_SEED is set. CI's queue tries new seeds.
fix_seed() {
  export SLUICE_TEST_SEED=${SLUICE_TEST_SEED:-1}
  export GTEST_RANDOM_SEED=$((SLUICE_TEST_SEED % 99999 + 1))
  echo "SLUICE_TEST_SEED=$SLUICE_TEST_SEED"
}
