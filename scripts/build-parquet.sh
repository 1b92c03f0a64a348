#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the optional Parquet library, against an installed Apache Arrow or else the libraries of a pinned pyarrow wheel.
set -euo pipefail

version=27.0.0
case $(uname -m) in
  x86_64) sha256=0502f77ea3847a587be5733d53be2e6ddc5ebebea47e75bd0803b62fc2c0df94 ;;
  aarch64) sha256=f31c4913cc787c483612727d6464d8925271902d5d54f508f05f04cb30d0b4a4 ;;
  *) sha256= ;;
esac
root=$(cd "$(dirname "$0")/.." && pwd)
build=$root/build/parquet
platform=manylinux_2_28_$(uname -m)
downloads=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/downloads
wheel=$downloads/pyarrow-$version-cp311-cp311-$platform.whl
unpacked=$build/pyarrow-$version

usage() {
  cat <<TEXT
Usage: scripts/build-parquet.sh [PREFIX | --deb]

  PREFIX   Install into PREFIX/lib/sluice/lib. PREFIX is the directory that holds bin/sluice, such as build/release.
  --deb    Make the Debian package sluice-parquet in build/parquet.

Without an argument, the script only builds the library, in build/parquet.
Without an installed Arrow, the script downloads a wheel with pip (python3-pip). Without network access, provide this file:
  $wheel
TEXT
}

fail() {
  echo "build-parquet.sh: $*" >&2
  exit 1
}

unpack_wheel() {
  [[ -n $sha256 ]] || fail "there is no wheel for $(uname -m); install Apache Arrow's C++ libraries"
  if [[ ! -f $wheel ]]; then
    python3 -m pip --version >/dev/null 2>&1 || fail "pip is missing; run: sudo apt-get install python3-pip"
    python3 -m pip download --quiet --disable-pip-version-check --no-deps --only-binary=:all: --python-version 3.11 \
      --platform "$platform" --dest "$downloads" "pyarrow==$version" || fail "cannot download $wheel"
  fi
  echo "$sha256  $wheel" | sha256sum --check --status || fail "$wheel has the wrong checksum; delete it and try again"
  rm -rf "$unpacked.partial"
  python3 -m zipfile --extract "$wheel" "$unpacked.partial"
  mv "$unpacked.partial" "$unpacked"
}

configure() {
  cmake -S "$root/connectors/lib/parquet/arrow" -B "$build" -G Ninja -DCMAKE_BUILD_TYPE=Release "$@" >"$build/configure.log" 2>&1
}

case $#:${1:-} in
  1:-h | 1:--help) usage && exit ;;
  0: | 1:--deb | 1:[!-]*) ;;
  *) usage >&2 && exit 2 ;;
esac

if [[ -z ${CXX:-} ]] && command -v clang++-19 >/dev/null; then export CXX=clang++-19; fi
mkdir -p "$build"
if [[ -d $unpacked ]] || ! configure -DSLUICE_PYARROW=; then
  [[ -d $unpacked ]] || unpack_wheel
  configure -DSLUICE_PYARROW="$unpacked" || fail "$(cat "$build/configure.log")"
fi
cmake --build "$build"
if [[ ${1:-} == --deb ]]; then
  cd "$build" && cpack
elif [[ $# == 1 ]]; then
  cmake --install "$build" --prefix "$1"
fi
