#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Quix Streams from PyPI. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/quix # also named in state_test.py

"$here/../pip-install.sh" "$target" "$here/requirements.txt" --no-deps
echo "Quix Streams is in $target"
