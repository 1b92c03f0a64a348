#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs PostGIS for Debian's PostgreSQL. It is too large for scripts/setup.sh. Safe to run again.
set -euo pipefail

version=$(find /usr/lib/postgresql -mindepth 1 -maxdepth 1 -printf '%f\n' | sort -n | tail -n 1)
[[ ! -e /usr/share/postgresql/$version/extension/postgis.control ]] || exit 0
as_root=()
[[ $EUID = 0 ]] || as_root=(sudo)
"${as_root[@]}" apt-get update -qq
"${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 install -y -qq --no-install-recommends \
  "postgresql-$version-postgis-3" "postgresql-$version-postgis-3-scripts"
