#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Apache Iceberg's Java library from Maven Central, and pyiceberg and DuckDB from PyPI, into the user's cache. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/iceberg # also named in servers.py
mkdir -p "$target"

if ! command -v mvn >/dev/null || ! command -v javac >/dev/null; then
  as_root=()
  ((EUID == 0)) || as_root=(sudo)
  "${as_root[@]}" apt-get update -qq
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends maven default-jdk-headless
fi

if ! cmp -s "$here/pom.xml" "$target/pom.xml"; then
  rm -rf "$target/jars" "$target/classes"
  MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1" mvn --batch-mode --quiet --strict-checksums --file "$here/pom.xml" \
    org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies -DoutputDirectory="$target/jars"
  cp "$here/pom.xml" "$target"
fi

if ! cat "$here"/*.java | cmp -s - "$target/classes/sources"; then
  javac -J-XX:TieredStopAtLevel=1 -proc:none -nowarn -cp "$target/jars/*" -d "$target/classes" "$here"/*.java
  cat "$here"/*.java >"$target/classes/sources"
fi

if ! cmp -s "$here/requirements.txt" "$target/python/requirements.txt"; then
  /usr/bin/python3 -m venv --clear "$target/python"
  "$target/python/bin/pip" install --quiet --disable-pip-version-check --no-deps --requirement "$here/requirements.txt"
  cp "$here/requirements.txt" "$target/python"
fi
echo "Iceberg is in $target"
