#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Schemathesis from PyPI into the user's cache. Safe to run again.
set -euo pipefail

here=$(dirname "$0")
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/schemathesis # also named in openapi_test.py

"$here/../pip-install.sh" "$target" "$here/requirements.txt" --no-compile
echo "Schemathesis is in $target"
