#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs what building, testing and running Sluice needs on Debian 12 or 13, and only what is missing. Idempotent.
#   scripts/setup.sh                       everything (default)
#   scripts/setup.sh --build               what a release build of every connector and its packages need
#   scripts/setup.sh --build FOLDER...     what the daemon and these connector or test folders need
#   scripts/setup.sh --list ...            prints the packages instead of installing them
#   scripts/setup.sh --check ...           fails with the command that installs the missing packages
# A folder lists its own Debian packages in packages.txt; "#" starts a comment.
# Debian's CMake is too old, so the one from PyPI is installed into /usr/local unless PATH has a recent one.
set -euo pipefail
cd "$(dirname "$0")/.."

build_packages=(
  libflatbuffers-dev libprotobuf-dev libprotoc-dev libjs-chart.js
  clang-19 libclang-rt-19-dev mold ccache libjemalloc2 ninja-build pkg-config git ca-certificates python3 python3-venv dpkg-dev file
  g++ libtomlplusplus-dev libfmt-dev libspdlog-dev libcli11-dev
  liblz4-dev libzstd-dev libsnappy-dev libisal-dev
  libcurl4-openssl-dev libssl-dev libvalijson-dev libxxhash-dev prometheus-cpp-dev zlib1g-dev libgtest-dev libgmock-dev libsqlite3-dev
  libjq-dev librdkafka-dev libre2-dev libcctz-dev tzdata
)
# clang-tidy 22 skips system headers, which makes it over twice as fast as version 19.
test_packages=(
  e2fsprogs mount gcc-12 g++-12 clang-tidy-22 clang-format-19 llvm-19 strace binutils openssl iproute2 util-linux curl
  redis-server libhiredis-dev sqlite3 logrotate nftables shellcheck xz-utils tinyproxy-bin
)

# Prints the folder and, recursively, the folders under connectors/ that define a library which it links.
with_libraries() {  # folder
  local target list
  echo "$1"
  [ -f "$1/CMakeLists.txt" ] || return 0
  while read -r target; do
    while read -r list; do
      [ "$list" -ef "$1/CMakeLists.txt" ] || with_libraries "$(dirname "$list")"
    done < <(grep -rlE --include=CMakeLists.txt "(add_library|^sluice_connector_library)\($target\b" connectors)
  done < <(sed 's/#.*//' "$1/CMakeLists.txt" | grep -oE '\bsluice_\w+' | sort -u)
}

mode=--install
if [ "${1:-}" = --list ] || [ "${1:-}" = --check ]; then
  mode=$1
  shift
fi

. /etc/os-release
system=${ID:-}-${VERSION_ID:-}
packages=("${build_packages[@]}")
if [ "$system" = debian-12 ]; then
  # The default Boost of Debian 12 is 1.74.
  packages+=(libboost1.81-dev libboost-json1.81-dev libboost-url1.81-dev)
else
  packages+=(libboost-dev libboost-json-dev libboost-url-dev)
fi

if [ $# -eq 0 ]; then
  packages+=("${test_packages[@]}")
  mapfile -t lists < <(find connectors packaging tests -name packages.txt)
elif [ "$*" = --build ]; then
  mapfile -t lists < <(find connectors packaging -name packages.txt)
elif [ "$1" = --build ]; then
  shift
  folders=()
  for folder in "$@"; do
    [ -d "$folder" ] || { echo "setup: no such folder: $folder" >&2; exit 2; }
    mapfile -t -O "${#folders[@]}" folders < <(with_libraries "$folder")
  done
  mapfile -t lists < <(find "${folders[@]}" -maxdepth 1 -name packages.txt)
else
  echo "usage: scripts/setup.sh [--list | --check] [--build [FOLDER...]]" >&2
  exit 2
fi
for list in "${lists[@]}"; do
  mapfile -t -O "${#packages[@]}" packages < <(sed 's/#.*//' "$list" | grep -oE '[^[:space:]]+')
done
# Only Debian 12 has the client that the ClickHouse server test uses.
[ "$system" = debian-12 ] || packages=("${packages[@]/#clickhouse-client/}")
mapfile -t packages < <(printf '%s\n' "${packages[@]}" | grep . | sort -u)
if [ "$mode" = --list ]; then
  printf '%s\n' "${packages[@]}"
  exit 0
fi

case $system in
  debian-12 | debian-13) ;;
  ubuntu-24.04) echo "setup: Ubuntu 24.04 is untested; trying the packages of Debian 13" >&2 ;;
  *)
    [ "$mode" != --check ] || { echo "setup: the wheel can be built only on Debian. Run scripts/package.sh on Debian 12, and install its wheel here." >&2; exit 1; }
    echo "setup: only Debian 12 and 13 are supported (found ${PRETTY_NAME:-unknown}); install the equivalents of these packages: ${packages[*]}" >&2
    exit 1
    ;;
esac

missing=()
for package in "${packages[@]}"; do
  status=$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null || true)
  [ "$status" = installed ] || missing+=("$package")
done
if [ "$mode" = --check ]; then  # pip, the only caller, brings its own CMake
  [ ${#missing[@]} -gt 0 ] || exit 0
  echo "setup: the build needs more system packages. Run: sudo apt-get install --no-install-recommends ${missing[*]}" >&2
  exit 1
fi

cmake_minimum=$(grep -oP '^cmake_minimum_required\(VERSION \K[0-9.]+' CMakeLists.txt)
has_cmake() {
  local version
  version=$(cmake --version 2>/dev/null | grep -oP '^cmake version \K[0-9.]+') && dpkg --compare-versions "$version" ge "$cmake_minimum"
}

if [ ${#missing[@]} -eq 0 ] && has_cmake; then
  echo "setup: everything is installed"
  exit 0
fi

as_root=()
if [ "$(id -u)" -ne 0 ]; then
  command -v sudo >/dev/null || { echo "setup: run as root, or install sudo; missing: ${missing[*]:-CMake $cmake_minimum}" >&2; exit 1; }
  as_root=(sudo)
fi
if [ ${#missing[@]} -gt 0 ]; then
  echo "setup: installing ${missing[*]}"
  "${as_root[@]}" apt-get update -qq
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 install -y -qq --no-install-recommends "${missing[@]}" </dev/null >/dev/null
fi
if ! has_cmake; then
  venv=/usr/local/lib/sluice-cmake
  echo "setup: installing CMake $cmake_minimum into $venv"
  "${as_root[@]}" /usr/bin/python3 -m venv "$venv"
  "${as_root[@]}" "$venv/bin/pip" install --quiet --disable-pip-version-check --only-binary=:all: "cmake==$cmake_minimum.*"
  for program in cmake cpack ctest; do
    [ -e /usr/local/bin/$program ] || "${as_root[@]}" ln -sf "$venv/bin/$program" /usr/local/bin/
  done
  hash -r
  has_cmake || { echo "setup: PATH has no CMake $cmake_minimum or later, or an older one comes first. Put $venv/bin at its start." >&2; exit 1; }
fi
echo "setup: done"
