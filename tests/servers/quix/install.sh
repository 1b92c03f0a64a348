#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Quix Streams from PyPI. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/quix # also named in state_test.py

if ! cmp -s "$here/requirements.txt" "$target/requirements.txt"; then
  rm -rf "$target"
  /usr/bin/python3 -m pip install --quiet --disable-pip-version-check --root-user-action=ignore --no-deps --target "$target" \
    --requirement "$here/requirements.txt"
  cp "$here/requirements.txt" "$target/requirements.txt"
fi
echo "Quix Streams is in $target"
