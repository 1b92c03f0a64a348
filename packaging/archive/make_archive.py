#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Makes the relocatable archive of a build and prints its path. Usage: make_archive.py BUILD VERSION OUTPUT_FOLDER COMPONENT..."""
import platform
import sys
import tempfile
from pathlib import Path

from bundle import assemble
from elf_files import needed_glibc, run


def main() -> None:
    build, version, output, *components = sys.argv[1:]
    name = f"sluice-{version}"
    with tempfile.TemporaryDirectory(dir=output) as stage:
        root = assemble(Path(build), components, Path(stage)).rename(Path(stage) / name)
        archive = Path(output) / f"{name}-linux-{platform.machine()}-glibc{needed_glibc(root)}.tar.gz"
        run("tar", "--create", "--file", archive, "--use-compress-program=pigz --no-name", "--sort=name", "--owner=0", "--group=0",
            "--numeric-owner", "--mode=u+rw,go=rX", "--directory", stage, name)
    print(archive)


if __name__ == "__main__":
    main()
