#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs ADBC, DuckDB and pyarrow from PyPI into the user's cache. Safe to run again.
set -euo pipefail

here=$(dirname "$0")
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/table-peers # also named in testbed.py
"$here/../../servers/pip-install.sh" "$target" "$here/requirements.txt"
