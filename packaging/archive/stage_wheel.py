#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Fills a wheel's data directory, which pip installs into the environment's root. Usage: stage_wheel.py BUILD DIRECTORY COMPONENT..."""
import os
import shutil
import sys
import tempfile
from pathlib import Path

from bundle import LIBRARIES, assemble
from elf_files import run


def main() -> None:
    build, directory, *components = sys.argv[1:]
    with tempfile.TemporaryDirectory(dir=build) as stage:
        root = assemble(Path(build), components, Path(stage))
        # auditwheel resolves each file's dependencies alone, without the RPATH of the program that loads it.
        for module in (*root.glob("lib/sluice/plugins/*.so"), *root.glob(f"{LIBRARIES}/*/*.so*")):
            run("patchelf", "--force-rpath", "--set-rpath", f"$ORIGIN/{os.path.relpath(root / LIBRARIES, module.parent)}", module)
        shutil.copytree(root, directory, dirs_exist_ok=True)  # a wheel cannot hold links


if __name__ == "__main__":
    main()
