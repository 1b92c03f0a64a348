#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs pytest, httpx and requests from PyPI into the user's cache, and keeps their wheels for tests that make a new environment. Safe to run again.
set -euo pipefail

here=$(dirname "$0")
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/python # also named in tests/support/python_wheels.py

"$here/../pip-install.sh" --keep-wheels "$target" "$here/requirements.txt"
echo "pytest is in $target"
