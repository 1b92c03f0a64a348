#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs pytest and httpx from PyPI into the user's cache, and keeps their wheels for tests that make a new environment. Safe to run again.
set -euo pipefail

target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/python # also named in tests/support/python_wheels.py
requirements=$(dirname "$0")/requirements.txt

if ! cmp -s "$requirements" "$target/requirements.txt"; then
  /usr/bin/python3 -m venv --clear "$target"
  "$target/bin/pip" download --quiet --disable-pip-version-check --dest "$target/wheels" --requirement "$requirements"
  "$target/bin/pip" install --quiet --disable-pip-version-check --no-index --find-links "$target/wheels" --requirement "$requirements"
  cp "$requirements" "$target/requirements.txt"
fi
echo "pytest is in $target"
