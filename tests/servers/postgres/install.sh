#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs PostgreSQL 12, 13 and 18 from conda-forge into the cache. Safe to run again.
set -euo pipefail

# Also named in tests/support/postgres_server.py. Root runs the server as the user postgres, which cannot read root's home directory.
cache=${XDG_CACHE_HOME:-$HOME/.cache}
if [[ $EUID = 0 ]]; then cache=/var/cache; fi
umask 022

for version in 12 13 18; do
  target=$cache/sluice/postgresql-$version
  if [[ ! -x $target/bin/postgres ]]; then
    if ! conda=$(command -v micromamba || command -v mamba || command -v conda); then
      echo "These tests need PostgreSQL $version. Install micromamba and run this script again, or install PostgreSQL in $target." >&2
      exit 1
    fi
    # The package of version 12 does not require its time zones.
    "$conda" create --yes --quiet --prefix "$target" --override-channels --channel conda-forge "postgresql=$version" tzdata
  fi
  echo "PostgreSQL $version is in $target"
done
