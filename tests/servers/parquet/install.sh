#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs DuckDB and pyarrow from PyPI into the user's cache, and builds the Parquet library in build/parquet. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/parquet-tools # also named in python.sh

"$here/../pip-install.sh" --with-system "$target" "$here/requirements.txt" --no-compile --no-deps # for Debian's boto3 and Avro
# No build finds the library in this prefix by itself, so the other tests behave the same with and without it.
"$here/../../../scripts/build-parquet.sh" "$here/../../../build/parquet/prefix"
echo "DuckDB and pyarrow are in $target"
