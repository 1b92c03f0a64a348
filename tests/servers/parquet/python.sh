#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the Python that has DuckDB and pyarrow. The daemons that it starts find the Parquet library that install.sh has built.
set -euo pipefail

python=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/parquet-tools/bin/python
libraries=$(cd "$(dirname "$0")/../../.." && pwd)/build/parquet/prefix/lib/sluice/lib
if [[ ! -x $python || ! -d $libraries ]]; then
  echo "Run tests/servers/parquet/install.sh first." >&2
  exit 1
fi
LD_LIBRARY_PATH=$libraries exec "$python" "$@"
