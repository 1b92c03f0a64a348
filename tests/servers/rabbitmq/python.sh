#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the Python that has pika, with the SDK on its path.
set -euo pipefail

python=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/rabbitmq/bin/python
source=$(cd "$(dirname "$0")/../../.." && pwd)
if [[ ! -x $python ]]; then
  echo "Run tests/servers/rabbitmq/install.sh first." >&2
  exit 1
fi
PYTHONPATH=$source:$source/sdk/python exec "$python" -B -W "ignore:BlockingConnection is deprecated" "$@"
