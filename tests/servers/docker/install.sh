#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Unpacks Debian's Docker, and BusyBox for an image, into the user's cache. Safe to run again.
set -euo pipefail

"$(dirname "$0")/../unpack-deb.sh" docker.io containerd runc busybox-static
