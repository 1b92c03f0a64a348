#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds a release from the git history into the user's cache, and prints the directory. Safe to run again.
# Usage: install.sh RELEASE. The build has no optimisation and no debug information.
# SLUICE_PREVIOUS_BUILD names an existing build directory of that release instead.
set -euo pipefail
cd "$(dirname "$0")/../../.."

release=${1:?usage: install.sh RELEASE}
target=${SLUICE_PREVIOUS_BUILD:-${XDG_CACHE_HOME:-$HOME/.cache}/sluice/release-$release}

if [[ -z ${SLUICE_PREVIOUS_BUILD:-} && ! -d $target ]]; then
  git cat-file -e "$release" || { echo "The upgrade test needs commit $release. Run \`git fetch --unshallow\`." >&2; exit 1; }
  mkdir -p "$(dirname "$target")"
  staging=$(mktemp -d "$target.XXXXXX")
  trap 'rm -rf "$staging"' EXIT
  git archive "$release" | tar --extract --directory "$staging"
  cd "$staging"
  scripts/setup.sh --build >&2 # that release has its own dependencies
  cmake --preset quick -DCMAKE_UNITY_BUILD_BATCH_SIZE=32 >&2
  cmake --build --preset quick --target sluice sluice-plugin-host random_source null_sink file_sink >&2
  mkdir kept
  mv build/quick/{bin,plugins} kept
  if [[ -d build/quick/share ]]; then cp --recursive --dereference build/quick/share kept; fi # has links to the sources
  mv -T kept "$target"
fi
echo "$target"
