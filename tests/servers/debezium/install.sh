#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Debezium's embedded engine and its PostgreSQL and MySQL connectors from Maven Central into the user's cache. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/debezium # also named in engine.py

if ! command -v mvn >/dev/null || ! command -v javac >/dev/null; then
  as_root=()
  ((EUID == 0)) || as_root=(sudo)
  "${as_root[@]}" apt-get update -qq
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends maven default-jdk-headless
fi

if ! cmp -s "$here/pom.xml" "$target/pom.xml"; then
  mkdir -p "$(dirname "$target")"
  staging=$(mktemp -d "$target.XXXXXX")
  trap 'rm -rf "$staging"' EXIT
  cp "$here/pom.xml" "$staging"
  MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1" mvn --batch-mode --quiet --strict-checksums --file "$staging/pom.xml" \
    org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies -DoutputDirectory="$staging"
  rm -rf "$target"
  mv -T "$staging" "$target"
fi

# Debezium 3 ignores the old options of ExtractNewRecordState, so transforms_test.py also runs version 2's class.
if [[ ! -f $target-2/debezium-core-2.7.3.Final.jar ]]; then
  MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1" mvn --batch-mode --quiet --strict-checksums --file "$target/pom.xml" \
    org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy -Dartifact=io.debezium:debezium-core:2.7.3.Final -DoutputDirectory="$target-2"
fi
echo "Debezium is in $target"
