#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs kubernetes-validate, which contains the Kubernetes schemas, from PyPI into the user's cache. Safe to run again.
set -euo pipefail

here=$(dirname "$0")
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/kubernetes-validate # also named in tests/packaging/deploy_files_test.py

"$here/../pip-install.sh" "$target" "$here/requirements.txt" --no-compile
echo "kubernetes-validate is in $target"
