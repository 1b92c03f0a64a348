#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs the OpenTelemetry SDK and grpcio from PyPI into the user's cache. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/otlp # also named in python.sh

"$here/../pip-install.sh" "$target" "$here/requirements.txt"
echo "The OpenTelemetry SDK is in $target"
