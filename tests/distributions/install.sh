#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs glibc 2.34 and GCC 11's libstdc++, as RHEL 9 has them, from conda-forge into the cache. Safe to run again.
set -euo pipefail

target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/distributions/glibc-2.34 # also named in old_glibc.py
[[ ! -f $target/lib/libstdc++.so.6 ]] || exit 0
if ! conda=$(command -v micromamba || command -v mamba || command -v conda); then
  echo "These tests need glibc 2.34 from conda-forge. Install micromamba and run this script again." >&2
  exit 1
fi
"$conda" create --yes --quiet --prefix "$target" --override-channels --channel conda-forge sysroot_linux-64=2.34 libstdcxx-ng=11 libgcc-ng=11
