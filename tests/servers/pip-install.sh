#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes a virtual environment with pinned packages, and rebuilds it when the pins or the interpreter have changed.
# Usage: pip-install.sh [--debian | --with-system] [--keep-wheels] DIRECTORY REQUIREMENTS [PIP_OPTION...]
#   --debian       Uses Debian's interpreter instead of the checkout's python3.
#   --with-system  Does the same, and lets the environment import Debian's python3-* packages.
#   --keep-wheels  Keeps the wheels in DIRECTORY/wheels, for tests that make a new environment without a network.
set -euo pipefail

python=python3 venv=(--clear) keep_wheels=false
while [[ $1 == --* ]]; do
  case $1 in
    --debian) python=/usr/bin/python3 ;;
    --with-system) python=/usr/bin/python3 venv+=(--system-site-packages) ;;
    --keep-wheels) keep_wheels=true ;;
    *) echo "pip-install.sh: unknown option $1" >&2; exit 2 ;;
  esac
  shift
done
target=$1 requirements=$2
shift 2

# A version manager reads .python-version from the working directory.
python=$(cd "$(dirname "$0")" && "$python" -c 'import os, sys; print(os.path.realpath(sys.executable))')
wanted=$(echo "$python" && "$python" -VV && cat "$requirements" && cd "$(dirname "$requirements")" &&
  sed -n 's/^-r //p' "$(basename "$requirements")" | xargs -r cat)
[[ -f $target/installed && $(<"$target/installed") == "$wanted" ]] && exit

"$python" -m venv "${venv[@]}" "$target"
pip=("$target/bin/pip" --quiet --disable-pip-version-check)
if $keep_wheels; then
  "${pip[@]}" download --dest "$target/wheels" --requirement "$requirements"
  set -- "$@" --no-index --find-links "$target/wheels"
fi
"${pip[@]}" install "$@" --requirement "$requirements"
echo "$wanted" >"$target/installed"
