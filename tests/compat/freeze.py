# SPDX-License-Identifier: Apache-2.0
"""Writes the backups and scaffolds of a release with its own build. Usage: freeze.py BUILD RELEASE

tests/compat/RELEASE must already hold data-clean.tar.xz.
"""
import shutil
import subprocess
import sys
from pathlib import Path

from tests.compat import sample
from tests.support.cluster import Cluster


def pack(archive: Path, folder: Path, *names: str) -> None:
    subprocess.run(["tar", "--create", "--xz", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--mtime=@0", "--file", archive,
                    "--directory", folder, *names], check=True)


def main(build: str, release: str) -> None:
    target = Path(__file__).resolve().parent / release
    cluster = Cluster(build, 1)
    node = cluster.nodes[0]

    def back_up(form: str) -> None:
        node.cli("backup", "backup")
        pack(target / f"backup-{form}.tar.xz", node.root, "backup")
        shutil.rmtree(node.root / "backup")

    try:
        sample.extract(target / "data-clean.tar.xz", node.root)
        node.start()
        sample.await_connectors(node)
        back_up("online")
        node.stop()
        back_up("offline")
        for kind in "sink", "source":
            node.cli("new", kind, f"{release}_{kind}")
        pack(target / "scaffolds.tar.xz", node.root, f"{release}_sink", f"{release}_source")
    finally:
        cluster.remove()


if __name__ == "__main__":
    main(*sys.argv[1:])
