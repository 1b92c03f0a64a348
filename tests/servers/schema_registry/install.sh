#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Confluent's Python client from PyPI, and Apicurio Registry and Debezium from Maven Central, into the user's cache.
# Run tests/servers/kafka/install.sh first. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/schema-registry # also named in python.sh and servers.py
mkdir -p "$target"
# shellcheck source=scripts/lib/toolchains.sh
source "$here/../../../scripts/lib/toolchains.sh"
require_toolchain java

"$here/../pip-install.sh" "$target/venv" "$here/requirements.txt" --no-compile

if ! cmp -s "$here/pom.xml" "$target/java/pom.xml"; then
  require_toolchain maven
  staging=$(mktemp -d "$target/java.XXXXXX")
  trap 'rm -rf "$staging"' EXIT
  cp "$here/pom.xml" "$staging"
  plugin=org.apache.maven.plugins:maven-dependency-plugin:3.11.0
  MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1" mvn --batch-mode --quiet --strict-checksums --file "$staging/pom.xml" \
    "$plugin:copy-dependencies" "$plugin:copy" -Dartifact=io.apicurio:apicurio-registry-app:2.3.1.Final:tar.gz:all \
    -DoutputDirectory="$staging/debezium"
  mkdir "$staging/apicurio"
  tar -xzf "$staging"/debezium/apicurio-*.tar.gz -C "$staging/apicurio"
  rm "$staging"/debezium/apicurio-*.tar.gz
  rm -rf "$target/java"
  mv -T "$staging" "$target/java"
fi
echo "The schema registry and its clients are in $target"
