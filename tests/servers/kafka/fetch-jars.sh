#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# fetch-jars.sh POM DIRECTORY: downloads the dependencies of a Maven project, unless the directory exists.
set -euo pipefail

[[ ! -d $2 ]] || exit 0
if ! command -v mvn >/dev/null; then
  as_root=()
  ((EUID == 0)) || as_root=(sudo)
  "${as_root[@]}" apt-get update -qq
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends maven
fi
mkdir -p "$(dirname "$2")"
staging=$(mktemp -d "$2.XXXXXX")
trap 'rm -rf "$staging"' EXIT
cp "$1" "$staging/pom.xml"
MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1" mvn --batch-mode --quiet --strict-checksums --file "$staging/pom.xml" \
  org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies -DoutputDirectory="$staging/libs"
mv -T "$staging/libs" "$2"
