#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs delta-rs and DuckDB from PyPI into the user's cache. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/delta # also named in lake.py

"$here/../pip-install.sh" "$target" "$here/requirements.txt"
echo "delta-rs is in $target"
