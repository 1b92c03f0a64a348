#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Debezium's embedded engine and its PostgreSQL and MySQL connectors from Maven Central into the user's cache. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/debezium # also named in engine.py

"$here/../kafka/fetch-jars.sh" "$here/pom.xml" "$target"
"$here/../kafka/fetch-jars.sh" "$here/version-2-pom.xml" "$target-2" # also named in transforms_test.py
echo "Debezium is in $target"
