#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs chDB, the embedded build of a current ClickHouse engine, from PyPI into the user's cache. Safe to run again.
set -euo pipefail

here=$(dirname "$0")
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/chdb # also named in adapter.py

"$here/../pip-install.sh" "$target" "$here/requirements.txt" --no-compile --no-deps
echo "chDB is in $target"
