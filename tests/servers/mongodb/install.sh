#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs MongoDB and mongoimport from conda-forge into the user's cache. Safe to run again.
set -euo pipefail

target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/mongodb-8.0.23 # also named in adapter.py

if [[ ! -x $target/bin/mongod ]]; then
  if ! conda=$(command -v micromamba || command -v mamba || command -v conda); then
    echo "The MongoDB tests need a server. Install micromamba and run this script again, or copy mongod and mongoimport to $target/bin." >&2
    exit 1
  fi
  "$conda" create --yes --quiet --prefix "$target" --override-channels --channel conda-forge mongodb=8.0.23 mongo-tools=100.13.0
fi
echo "MongoDB is in $target"
