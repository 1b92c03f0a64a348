#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the linters; see scripts/lint.sh --help. Debian 12 has no ruff, so the Python linters live in a cached virtual environment.
set -euo pipefail
scripts=$(cd "$(dirname "$0")" && pwd)
export SLUICE_LINT_CACHE=${SLUICE_LINT_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/sluice-lint}
venv=$SLUICE_LINT_CACHE/venv

mkdir -p "$SLUICE_LINT_CACHE"
flock "$SLUICE_LINT_CACHE/lock" "$scripts/../tests/servers/pip-install.sh" "$venv" "$scripts/lint-requirements.txt"
PATH=$venv/bin:$PATH exec python3 "$scripts/lib/lint.py" "$@"
