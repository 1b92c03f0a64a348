#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the wheel, the relocatable archive and the Debian packages in build/dist, with their checksums and licences.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib/stages.sh
[ $# -eq 0 ] || { echo "usage: scripts/package.sh" >&2; exit 2; }

dist=build/dist
tools=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/wheel-tools

python3 -c 'import sys; sys.exit(sys.version_info < (3, 14))' || { echo "package.sh: the wheel needs Python 3.14 or later as python3" >&2; exit 1; }
scripts/setup.sh --build
python3 -m venv --clear "$tools"
"$tools/bin/pip" install --quiet --disable-pip-version-check 'auditwheel==6.8.*' 'wheel>=0.40'
build_preset release product
rm -rf "$dist" build/release/packages build/parquet/*.deb
mkdir -p "$dist"
(cd build/release && cpack)
scripts/build-parquet.sh --deb
cp build/release/packages/*.{deb,tar.gz} build/parquet/*.deb LICENSE "$dist"
"$tools/bin/pip" wheel --disable-pip-version-check --no-deps --wheel-dir "$dist" .

cd "$dist"
# The libraries are already bundled, so the wheel only needs the tag that auditwheel finds.
audit=$("$tools/bin/auditwheel" show ./*.whl | tr '\n' ' ')
[[ $audit =~ platform\ tag:\ \"(manylinux[a-z0-9_]+)\" ]] || { echo "package.sh: the wheel is not portable: $audit" >&2; exit 1; }
"$tools/bin/wheel" tags --remove --platform-tag "${BASH_REMATCH[1]}" ./*.whl
tar --extract --file ./*.tar.gz --strip-components=4 --wildcards '*/share/doc/sluice/third-party'
sha256sum -- *.deb *.tar.gz *.whl | tee SHA256SUMS
