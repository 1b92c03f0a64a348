# SPDX-License-Identifier: Apache-2.0
"""Lets pip install pytest without a network, from the wheels of tests/servers/python/install.sh."""
import os
from pathlib import Path

WHEELS = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice/python/wheels"
PIP_VARIABLES = {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(WHEELS), "PIP_DISABLE_PIP_VERSION_CHECK": "1"}
