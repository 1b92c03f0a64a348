#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Apache Iceberg's Java library from Maven Central, and pyiceberg and DuckDB from PyPI, into the user's cache. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/iceberg # also named in servers.py
# shellcheck source=scripts/lib/toolchains.sh
source "$here/../../../scripts/lib/toolchains.sh"

require_toolchain java
"$here/../kafka/fetch-jars.sh" "$here/pom.xml" "$target/jars"
if ! cat "$here/pom.xml" "$here"/*.java | cmp -s - "$target/classes/sources"; then
  rm -rf "$target/classes"
  javac -J-XX:TieredStopAtLevel=1 -proc:none -nowarn -cp "$target/jars/*" -d "$target/classes" "$here"/*.java
  cat "$here/pom.xml" "$here"/*.java >"$target/classes/sources"
fi

"$here/../pip-install.sh" "$target/python" "$here/requirements.txt" --no-deps
echo "Iceberg is in $target"
