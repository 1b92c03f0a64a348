#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Unpacks Debian's Docker, and BusyBox for an image, into the user's cache, and adds Compose from conda-forge. Safe to run again.
set -euo pipefail

"$(dirname "$0")/../unpack-deb.sh" docker.io containerd runc busybox-static

target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/compose # also named in compose.py

if [[ ! -x $target/bin/docker-compose ]]; then
  if ! conda=$(command -v micromamba || command -v mamba || command -v conda); then
    echo "These tests need Docker Compose. Install micromamba and run this script again, or copy docker-compose to $target/bin." >&2
    exit 1
  fi
  "$conda" create --yes --quiet --prefix "$target" --override-channels --channel conda-forge docker-compose=5.5.1
fi
echo "Compose is in $target"
