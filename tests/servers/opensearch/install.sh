#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# install.sh [elasticsearch]: installs the minimal distribution of OpenSearch or Elasticsearch from Maven Central into the user's cache.
# Safe to run again.
set -euo pipefail

product=${1:-opensearch}
declare -A versions=([opensearch]=2.19.1 [elasticsearch]=8.19.0) # also named in servers.py
version=${versions[$product]}
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/$product-$version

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
    -Dartifact="org.$product.distribution.integ-test-zip:$product:$version:zip"
  python3 -m zipfile --extract "$product-$version.zip" .
  mv -T "$product-$version" "$target"
fi
echo "$product is in $target"
