# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The toolchains that only tests and linters need. Debian's packages of them are too old.

# require_toolchain java|maven|go|node: puts a recent enough version on PATH, or exits with a message.
# If the installed one is too old, micromamba installs conda-forge's into the user's cache, where tests/support/toolchains.py finds it.
require_toolchain() {
  local title minimum package probe
  case $1 in
    java) title="Java (a JDK)" minimum=25 package=openjdk probe=(javac -version) ;;
    maven) title=Maven minimum=3.10 package=maven probe=(mvn --batch-mode --version) ;;
    go) title=Go minimum=1.27 package=go-nocgo probe=(env GOTOOLCHAIN=local go version) ;;
    node) title=Node.js minimum=26 package=nodejs probe=(node --version) ;;
  esac
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/toolchains/$1 found
  PATH=$prefix/bin:$PATH
  hash -r
  found=$("${probe[@]}" 2>/dev/null | grep -oP '( |^v|go)\K[0-9][0-9.]*' | sed -n 1p) || true
  if printf '%s\n' "$minimum" "${found:-0}" | sort --version-sort --check=quiet; then return; fi

  local problem="$title $minimum or later is required, but PATH has ${found:-none}."
  if ! command -v micromamba >/dev/null; then
    echo "$problem Install it, or install micromamba so that this script can get it from conda-forge." >&2
    exit 1
  fi
  if ! micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "$package>=$minimum" >&2; then
    echo "$problem micromamba could not get it from conda-forge. Install it, and put it on PATH." >&2
    exit 1
  fi
  hash -r
}
