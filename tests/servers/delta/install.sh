#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs delta-rs and DuckDB from PyPI into the user's cache. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/delta # also named in lake.py

if ! cmp -s "$here/requirements.txt" "$target/requirements.txt"; then
  /usr/bin/python3 -m venv --clear "$target"
  "$target/bin/pip" install --quiet --disable-pip-version-check --requirement "$here/requirements.txt"
  cp "$here/requirements.txt" "$target"
fi
echo "delta-rs is in $target"
