#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs schema registry clients for Python, Node.js and Go into the user's cache. Needs npm, and Go 1.21 or micromamba. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/registry-clients # also named in clients_test.py
"$here/../kafka/install.sh"
"$here/../schema_registry/install.sh"
mkdir -p "$target"

cp "$here/package.json" "$here/package-lock.json" "$target"
npm ci --prefix "$target" --silent --ignore-scripts --no-audit --no-fund

PATH=$PATH:/usr/local/go/bin:$target/go/bin
command -v go >/dev/null || micromamba create --yes --quiet --channel conda-forge --prefix "$target/go" go-nocgo=1.26
(cd "$here" && CGO_ENABLED=0 go build -buildvcs=false -o "$target/go-client" .)
echo "The registry clients are in $target"
