#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Meilisearch from conda-forge, and its Python client from PyPI, into the user's cache. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/meilisearch # also named in server.py

if [[ ! -x $target/bin/meilisearch ]]; then
  if ! conda=$(command -v micromamba || command -v mamba || command -v conda); then
    echo "These tests need Meilisearch. Install micromamba and run this script again, or copy its binary to $target/bin." >&2
    exit 1
  fi
  "$conda" create --yes --quiet --prefix "$target" --override-channels --channel conda-forge meilisearch=1.5.1
fi

"$here/../pip-install.sh" "$target/client" "$here/requirements.txt"
echo "Meilisearch is in $target"
