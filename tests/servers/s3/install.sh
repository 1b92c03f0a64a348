#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs MinIO from conda-forge into the user's cache. Safe to run again.
set -euo pipefail

target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/minio-2025.01.20 # also named in minio_server.py

if [[ ! -x $target/bin/minio ]]; then
  if ! conda=$(command -v micromamba || command -v mamba || command -v conda); then
    echo "The S3 tests need MinIO. Install micromamba and run this script again, or copy a minio binary to $target/bin." >&2
    exit 1
  fi
  "$conda" create --yes --quiet --prefix "$target" --override-channels --channel conda-forge minio-server=2025.01.20.14.49.07
fi
echo "MinIO is in $target"
