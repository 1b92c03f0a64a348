#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs MySQL 5.7, 8.4 and 9 from conda-forge into the cache. Safe to run again.
set -euo pipefail

for version in 5.7 8.4 9; do
  target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/mysql-$version  # also named in tests/support/mysql_server.py
  if [[ ! -x $target/bin/mysqld || ! -x $target/bin/mysql ]]; then
    if ! conda=$(command -v micromamba || command -v mamba || command -v conda); then
      echo "These tests need MySQL $version. Install micromamba and run this script again, or install MySQL in $target." >&2
      exit 1
    fi
    packages=("mysql-server=$version" "mysql-client=$version")
    [[ $version != 5.7 ]] || packages=("mysql=$version")
    "$conda" create --yes --quiet --prefix "$target" --override-channels --channel conda-forge "${packages[@]}"
  fi
  echo "MySQL $version is in $target"
done
