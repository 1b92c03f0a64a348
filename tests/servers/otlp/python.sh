#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Runs the Python that install.sh has set up.
exec "${XDG_CACHE_HOME:-$HOME/.cache}/sluice/otlp/bin/python" -B "$@"
