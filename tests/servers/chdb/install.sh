#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs chDB, the embedded build of a current ClickHouse engine, from PyPI into the user's cache. Safe to run again.
set -euo pipefail

target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/chdb # also named in adapter.py
requirements=$(dirname "$0")/requirements.txt

if ! cmp -s "$requirements" "$target/requirements.txt"; then
  /usr/bin/python3 -m venv --clear "$target"
  "$target/bin/pip" install --quiet --disable-pip-version-check --no-compile --no-deps --requirement "$requirements"
  cp "$requirements" "$target/requirements.txt"
fi
echo "chDB is in $target"
