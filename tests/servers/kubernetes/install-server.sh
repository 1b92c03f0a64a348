#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs the Kubernetes control plane, kubectl and etcd from conda-forge into the user's cache. Safe to run again.
set -euo pipefail

target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/kubernetes-1.34.3 # also named in control_plane.py

if [[ ! -x $target/bin/kube-apiserver || ! -x $target/bin/kubectl || ! -x $target/bin/etcd ]]; then
  if ! conda=$(command -v micromamba || command -v mamba || command -v conda); then
    echo "The Kubernetes test needs a control plane. Install micromamba and run this script again." >&2
    exit 1
  fi
  "$conda" create --yes --quiet --prefix "$target" --override-channels --channel conda-forge \
    kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16
fi
echo "Kubernetes is in $target"
