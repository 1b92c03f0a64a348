#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Puts Confluent's build of librdkafka where Sluice's programs look first. It comes from the confluent-kafka wheel on PyPI.
set -eu

version=2.16.2
case $(uname -m) in
  x86_64) sha256=f4cae8bc8e5208def5cfe9ac07b85c934c07e5424011608b3bac713cbcc82c3e ;;
  aarch64) sha256=dc47a5ce6e228f04f0e38841de50cf779e7934009d9746f4cbf7bbc06ca027fc ;;
  *) sha256= ;;
esac
platform=manylinux_2_28_$(uname -m)
downloads=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/sluice/downloads
wheel=$downloads/confluent_kafka-$version-cp311-cp311-$platform.whl

usage() {
  cat <<TEXT
Usage: sluice-librdkafka install|remove [PREFIX]

  install   Make Sluice use librdkafka $version, which SCRAM with Kafka 4 needs. It has no Kerberos support.
  remove    Go back to Debian's librdkafka.

PREFIX is the directory that holds bin/sluice; the default is this command's installation. Restart Sluice afterwards.
The download needs pip (python3-pip). Without network access, provide this file:
  $wheel
TEXT
}

fail() {
  echo "sluice-librdkafka: $*" >&2
  exit 1
}

install_library() {
  [ -n "$sha256" ] || fail "there is no build for $(uname -m); put your own librdkafka.so.1 into $libraries"
  if ! mkdir -p "$libraries" "$notices" || [ ! -w "$libraries" ]; then
    fail "cannot write to $libraries; run this command with sudo"
  fi
  if [ ! -f "$wheel" ]; then
    python3 -m pip --version >/dev/null 2>&1 || fail "pip is missing; run: sudo apt-get install python3-pip"
    python3 -m pip download --quiet --disable-pip-version-check --no-deps --only-binary=:all: --python-version 3.11 \
      --platform "$platform" --dest "$downloads" "confluent-kafka==$version" || fail "cannot download $wheel"
  fi
  scratch=$(mktemp -d "$libraries/.unpack.XXXXXX")
  trap 'rm -rf "$scratch"' EXIT
  cp "$wheel" "$scratch/wheel.zip"
  echo "$sha256  $scratch/wheel.zip" | sha256sum --check --status || fail "$wheel has the wrong checksum; delete it and try again"
  python3 -m zipfile --extract "$scratch/wheel.zip" "$scratch"
  {
    echo "librdkafka from confluent-kafka $version (PyPI). It contains OpenSSL, curl, zlib and Zstandard, under their own licences."
    cat "$scratch"/*.dist-info/licenses/LICENSE
  } >"$notices/confluent-kafka.copyright"
  chmod 644 "$scratch"/confluent_kafka.libs/librdkafka-*.so.1
  mv -f "$scratch"/confluent_kafka.libs/librdkafka-*.so.1 "$libraries/librdkafka.so.1" # a running daemon keeps the old file
  echo "Installed librdkafka $version as $libraries/librdkafka.so.1. Restart Sluice to use it."
}

remove_library() {
  rm -f "$libraries/librdkafka.so.1" "$notices/confluent-kafka.copyright" || fail "run this command with sudo"
  # The archive has Debian's build too.
  [ ! -f "$libraries/debian/librdkafka.so.1" ] || ln -s debian/librdkafka.so.1 "$libraries/librdkafka.so.1"
  echo "Sluice uses Debian's librdkafka after its next restart."
}

prefix=${2:-$(dirname "$(dirname "$(readlink -f "$0")")")}
libraries=$prefix/lib/sluice/lib
notices=$prefix/share/doc/sluice/third-party
umask 022
case $#:${1:-} in
  [12]:install) install_library ;;
  [12]:remove) remove_library ;;
  1:-h | 1:--help) usage ;;
  *)
    usage >&2
    exit 2
    ;;
esac
