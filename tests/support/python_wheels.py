# SPDX-License-Identifier: Apache-2.0
"""Lets pip work without a network, with the wheels of tests/servers/python/install.sh or those that a test writes."""
import os
import zipfile
from pathlib import Path

WHEELS = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice/python/wheels"
PIP_VARIABLES = {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(WHEELS), "PIP_DISABLE_PIP_VERSION_CHECK": "1"}


def write_wheel(directory: Path, name: str, version: str, requires: str = "") -> None:
    """The wheel has one module, `name`, with the constant VERSION."""
    info = f"{name}-{version}.dist-info"
    with zipfile.ZipFile(directory / f"{name}-{version}-py3-none-any.whl", "w") as wheel:
        wheel.writestr(f"{name}.py", f"VERSION = {version!r}\n")
        wheel.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n" + (requires and f"Requires-Dist: {requires}\n"))
        wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        wheel.writestr(f"{info}/RECORD", "")
