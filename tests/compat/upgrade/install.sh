#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds a release from the git history into the user's cache, and prints the directory. Safe to run again.
# Usage: install.sh RELEASE [--optimised]. By default, the build has no optimisation and no debug information.
# An optimised build is the baseline of tests/bench/tables. Once it exists, it also serves the upgrade tests.
# SLUICE_PREVIOUS_BUILD names an existing build directory of that release instead.
set -euo pipefail
cd "$(dirname "$0")/../../.."

release=${1:?usage: install.sh RELEASE [--optimised]}
target=${SLUICE_PREVIOUS_BUILD:-${XDG_CACHE_HOME:-$HOME/.cache}/sluice/release-$release}
preset=quick
programs=(sluice sluice-plugin-host random_source null_sink file_sink file_source)
if [[ -z ${SLUICE_PREVIOUS_BUILD:-} && (${2:-} == --optimised || -d $target-optimised) ]]; then
  target+=-optimised
  preset=release
  programs+=(postgres_cdc_source postgres_sink mysql_cdc_source s3_sink sluice_mirror)
fi

if [[ -z ${SLUICE_PREVIOUS_BUILD:-} && ! -d $target ]]; then
  git cat-file -e "$release" || { echo "The upgrade test needs commit $release. Run \`git fetch --unshallow\`." >&2; exit 1; }
  mkdir -p "$(dirname "$target")"
  staging=$(mktemp -d "$target.XXXXXX")
  trap 'rm -rf "$staging"' EXIT
  git archive "$release" | tar --extract --directory "$staging"
  cd "$staging"
  scripts/setup.sh --build >&2 # that release has its own dependencies
  cmake --preset "$preset" -DSLUICE_ALL_CONNECTORS=OFF -DCMAKE_UNITY_BUILD_BATCH_SIZE=32 >&2
  cmake --build --preset "$preset" --target "${programs[@]}" >&2
  mkdir kept
  for folder in bin lib/sluice plugins share; do # some have links to the sources
    if [[ -d build/$preset/$folder ]]; then (cd "build/$preset" && cp --recursive --dereference --parents "$folder" "$staging/kept"); fi
  done
  mv -T kept "$target"
fi
echo "$target"
