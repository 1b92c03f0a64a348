# SPDX-License-Identifier: Apache-2.0
"""The commands of Java and Node.js. A version that scripts/lib/toolchains.sh has installed takes precedence over PATH."""
import os
from pathlib import Path

INSTALLED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice/toolchains"


def command_of(toolchain: str, name: str) -> str:
    path = INSTALLED / toolchain / "bin" / name
    return str(path) if path.exists() else name


JAVA = command_of("java", "java")
JAVAC = command_of("java", "javac")
NODE = command_of("node", "node")
