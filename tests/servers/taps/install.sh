#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs two Singer taps and two Airbyte sources from PyPI into the user's cache, one environment per list of requirements. Safe to run again.
set -euo pipefail

here=$(dirname "$0")
root=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/taps # also named in real_test.py

"$here/../pip-install.sh" "$root/meltano" "$here/requirements/meltano.txt" --no-compile --no-deps
# These pin NumPy 1 and Pendulum 2, which do not support Python 3.14.
for name in airbyte pipelinewise; do
  "$here/../pip-install.sh" --debian "$root/$name" "$here/requirements/$name.txt" --no-compile --no-deps
done
echo "The taps are in $root"
