# SPDX-License-Identifier: Apache-2.0
"""Writes the backups, scaffolds and Python SDK of a release with its own build. Usage: freeze.py BUILD RELEASE

tests/compat/RELEASE must already hold data-clean.tar.xz and cluster-killed.tar.xz.
"""
import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.compat import sample
from tests.support.cluster import Cluster, Node, eventually
from tests.support.command_line import BUILD, PROGRAM


def pack(archive: Path, folder: Path, *names: str) -> None:
    subprocess.run(["tar", "--create", "--xz", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--mtime=@0", "--dereference",
                    "--exclude=__pycache__", "--file", archive, "--directory", folder, *names], check=True)


def back_up(node: Node, archive: Path) -> None:
    node.cli("backup", "backup")
    pack(archive, node.root, "backup")
    shutil.rmtree(node.root / "backup")


def back_up_node(cluster: Cluster, target: Path) -> None:
    node = cluster.nodes[0]
    sample.extract(target / "data-clean.tar.xz", node.root)
    sample.add_settings(node, sample.ApiSampleTest.settings)
    node.start()
    sample.await_connectors(node, sample.ApiSampleTest.states)
    back_up(node, target / "backup-online.tar.xz")
    node.stop()
    back_up(node, target / "backup-offline.tar.xz")


def back_up_cluster(cluster: Cluster, target: Path) -> None:
    """Adds the compacted topic and the consumer group first, which only the samples of a single node have."""
    sample.extract_cluster(target / "cluster-killed.tar.xz", cluster)
    cluster.start()
    node = cluster.nodes[0]
    sample.await_connectors(node)
    node.create_topic("s/c", cleanup="compact", tombstone_age_ms=1000)
    node.cli("produce", "s/c", stdin="".join(json.dumps({"key": f"k{n % 10}", "payload": str(n)}) + "\n" for n in range(100_000)))
    eventually(lambda: node.get("topics/s/c")["partitions"][0]["records"] == 10, "the compaction")
    eventually(lambda: node.post("groups/readers/reset", topic="s/z", offset=1000), "the group")
    back_up(node, target / "backup-cluster.tar.xz")


def scaffold(archive: Path, **arguments: str) -> None:
    """Each keyword is the suffix of a project's name, and its value has the arguments of `sluice new`."""
    names = {kind: f"r{archive.parent.name}_{kind}" for kind in arguments}  # a name must start with a letter
    with tempfile.TemporaryDirectory() as folder:
        for kind, name in names.items():
            subprocess.run([PROGRAM, "new", *arguments[kind].split(), name], cwd=folder, stdout=subprocess.DEVNULL, check=True)
        pack(archive, Path(folder), *names.values())


def main(release: str) -> None:
    target = Path(__file__).resolve().parent / release
    scaffold(target / "scaffolds.tar.xz", sink="sink", source="source", mirror="sink --mirror")
    scaffold(target / "python-scaffolds.tar.xz", sink="sink --lang python", source="source --lang python")
    pack(target / "python-sdk.tar.xz", BUILD / "share/sluice", "python")
    for size, write_backups in (1, back_up_node), (3, back_up_cluster):
        cluster = Cluster(BUILD, size)
        try:
            write_backups(cluster, target)
        finally:
            cluster.remove()


if __name__ == "__main__":
    main(sys.argv[2])
