#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the manual as a static site. Usage: scripts/site.sh [DIRECTORY]; the default is build/site.
# Fails on a broken link or anchor, a page that no index lists, or a resource from another host.
# Needs python3-venv and Node.js 26. Only the first run uses the network, to install the pinned tools into the cache.
set -euo pipefail
[[ ${1:-} != -* ]] || { echo "usage: scripts/site.sh [DIRECTORY]" >&2; exit 2; }
scripts=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=scripts/lib/toolchains.sh
source "$scripts/lib/toolchains.sh"
pins=$( (cat "$scripts/site/requirements.txt" "$scripts/site/package-lock.json" && python3 -V) | sha256sum | cut -c1-12)
tools=${XDG_CACHE_HOME:-$HOME/.cache}/sluice-site/$pins

mkdir -p "$tools"
(
  flock 9
  if [ ! -e "$tools/installed" ]; then
    require_toolchain node
    python3 -m venv --clear "$tools/venv"
    "$tools/venv/bin/pip" install --quiet --disable-pip-version-check -r "$scripts/site/requirements.txt"
    # iframe-worker lets the search run from a file: URL. Material would load it from a CDN.
    cp "$scripts/site/package.json" "$scripts/site/package-lock.json" "$tools"
    npm ci --prefix "$tools" --loglevel=error --ignore-scripts --no-audit --no-fund --no-update-notifier
    touch "$tools/installed"
  fi
) 9>"$tools/lock"
exec python3 "$scripts/lib/site_build.py" "$tools" "${1:-$scripts/../build/site}"
