#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs ADBC, DuckDB and pyarrow from PyPI into the user's cache. Safe to run again.
set -euo pipefail

target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/table-peers # also named in testbed.py
/usr/bin/python3 -m venv "$target"
"$target/bin/pip" install --quiet --disable-pip-version-check --requirement "$(dirname "$0")/requirements.txt"
