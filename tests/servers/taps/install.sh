#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs two Singer taps and two Airbyte sources from PyPI into the user's cache, one environment per list of requirements. Safe to run again.
set -euo pipefail

root=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/taps # also named in real_test.py

for requirements in "$(dirname "$0")"/requirements/*.txt; do
  target=$root/$(basename "$requirements" .txt)
  cmp -s "$requirements" "$target/requirements.txt" && continue
  /usr/bin/python3 -m venv --clear "$target"
  "$target/bin/pip" install --quiet --disable-pip-version-check --no-compile --no-deps --requirement "$requirements"
  cp "$requirements" "$target/requirements.txt"
done
echo "The taps are in $root"
