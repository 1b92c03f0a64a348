#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs kafka-connect-py from PyPI into the user's cache. Safe to run again.
set -euo pipefail

target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/connect-client # also named in rest_test.py
[[ -x $target/bin/kc ]] || /usr/bin/python3 -m venv --clear "$target"
"$target/bin/pip" install --quiet --disable-pip-version-check --no-compile kafka-connect-py==1.0.0
echo "kafka-connect-py is in $target"
