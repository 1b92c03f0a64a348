#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Unpacks a Debian package into the user's cache, because installing it would start a system service. Usage: unpack-deb.sh PACKAGE [DEPENDENCY...]
set -euo pipefail

target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/debian-$1

if [[ ! -d $target ]]; then
  mkdir -p "$(dirname "$target")"
  staging=$(mktemp -d "$target.XXXXXX")
  trap 'rm -rf "$staging"' EXIT
  cd "$staging"
  if ! apt-get download -qq "$@"; then
    as_root=()
    ((EUID == 0)) || as_root=(sudo)
    "${as_root[@]}" apt-get update -qq
    apt-get download -qq "$@"
  fi
  for package in ./*.deb; do dpkg-deb --extract "$package" files; done
  mv -T files "$target"
fi
echo "$1 is in $target"
