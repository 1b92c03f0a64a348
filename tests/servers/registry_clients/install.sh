#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs schema registry clients for Python, Node.js and Go into the user's cache. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/registry-clients # also named in clients_test.py
# shellcheck source=scripts/lib/toolchains.sh
source "$here/../../../scripts/lib/toolchains.sh"
PATH=$PATH:/usr/local/go/bin
require_toolchain node
require_toolchain go
"$here/../kafka/install.sh"
"$here/../schema_registry/install.sh"
mkdir -p "$target"

cp "$here/package.json" "$here/package-lock.json" "$target"
npm ci --prefix "$target" --loglevel=error --ignore-scripts --no-audit --no-fund

(cd "$here" && CGO_ENABLED=0 go build -buildvcs=false -o "$target/go-client" .)
echo "The registry clients are in $target"
