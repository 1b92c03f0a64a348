#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# install.sh [elasticsearch]: installs the minimal distribution of OpenSearch or Elasticsearch from Maven Central into the user's cache.
# Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=scripts/lib/toolchains.sh
source "$here/../../../scripts/lib/toolchains.sh"
product=${1:-opensearch}
declare -A versions=([opensearch]=3.6.0 [elasticsearch]=8.19.21) # also named in servers.py
version=${versions[$product]}
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/$product-$version

"$here/../unpack-deb.sh" nginx
require_toolchain java
if [[ ! -d $target ]]; then
  require_toolchain maven
  staging=$(mktemp -d "$target.XXXXXX")
  trap 'rm -rf "$staging"' EXIT
  cd "$staging"
  MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1" mvn --batch-mode --quiet --strict-checksums --file "$here/../parent-pom.xml" validate \
    dependency:copy -DoutputDirectory="$staging" \
    -Dartifact="org.$product.distribution.integ-test-zip:$product:$version:zip"
  python3 -m zipfile --extract "$product-$version.zip" .
  mv -T "$product-$version" "$target"
fi
echo "$product is in $target"
