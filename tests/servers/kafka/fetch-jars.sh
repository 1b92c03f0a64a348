#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# fetch-jars.sh POM DIRECTORY: downloads the dependencies of a Maven project, unless the directory already has those of this POM.
set -euo pipefail
# shellcheck source=scripts/lib/toolchains.sh
source "$(dirname "$0")/../../../scripts/lib/toolchains.sh"

require_toolchain java
stamp=$2.pom # outside the directory, whose files all go on a class path
if [[ -d $2 ]] && cmp -s "$1" "$stamp"; then exit 0; fi
require_toolchain maven
mkdir -p "$(dirname "$2")"
staging=$(mktemp -d "$2.XXXXXX")
trap 'rm -rf "$staging"' EXIT
MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1" mvn --batch-mode --quiet --strict-checksums --ignore-transitive-repositories --file "$1" \
  validate dependency:copy-dependencies -DoutputDirectory="$staging/libs"
rm -rf "$2"
mv -T "$staging/libs" "$2"
cp "$1" "$stamp"
