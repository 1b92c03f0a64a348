#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the Python that has Confluent's client.
set -euo pipefail

python=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/schema-registry/venv/bin/python
if [[ ! -x $python ]]; then
  echo "Confluent's Python client is not installed; run tests/servers/schema_registry/install.sh" >&2
  exit 1
fi
exec "$python" "$@"
