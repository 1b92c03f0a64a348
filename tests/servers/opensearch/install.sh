#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs OpenSearch's minimal distribution from Maven Central into the user's cache. Safe to run again.
set -euo pipefail

version=2.19.1 # also named in adapter.py
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/opensearch-$version

"$(dirname "$0")/../unpack-deb.sh" nginx
if ! command -v mvn >/dev/null; then
  as_root=()
  ((EUID == 0)) || as_root=(sudo)
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends maven
fi
if [[ ! -d $target ]]; then
  staging=$(mktemp -d "$target.XXXXXX")
  trap 'rm -rf "$staging"' EXIT
  cd "$staging"
  MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1" mvn --batch-mode --quiet --strict-checksums \
    org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy -DoutputDirectory="$staging" \
    -Dartifact=org.opensearch.distribution.integ-test-zip:opensearch:$version:zip
  python3 -m zipfile --extract opensearch-$version.zip .
  mv -T opensearch-$version "$target"
fi
echo "OpenSearch is in $target"
