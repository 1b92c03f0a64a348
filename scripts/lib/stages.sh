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
# seed_from_commit: gives the random tests a seed that changes with each commit, unless SLUICE_TEST_SEED is set.
seed_from_commit() {
  local commit
  commit=$(git rev-parse HEAD 2>/dev/null) || commit=1
  export SLUICE_TEST_SEED=${SLUICE_TEST_SEED:-$((16#${commit:0:7}))}
  export GTEST_RANDOM_SEED=$((SLUICE_TEST_SEED % 99999 + 1))
  echo "SLUICE_TEST_SEED=$SLUICE_TEST_SEED"
}
