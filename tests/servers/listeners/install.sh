#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Puts the Beats and Forward clients from PyPI into the user's cache. Safe to run again.
set -euo pipefail

here=$(dirname "$0")
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/listener-clients # clients.py names the same folder

"$here/../pip-install.sh" --debian "$target" "$here/requirements.txt"
echo "the clients are in $target"
