# SPDX-License-Identifier: Apache-2.0
"""A job that copies lines from a file on n1 through s/lines to a file on n2. Bursts of lines become row blocks."""
import json
import subprocess
from pathlib import Path

from tests.support.cluster import Cluster, Node, eventually
from tests.support.connector_files import connector


def block_entries(node: Node, backup: Path) -> int:
    """Writes a backup of a running node, and counts its entries with row blocks."""
    node.cli("backup", backup)
    dump = subprocess.check_output([node.program, "log", "dump", backup, "--json"], text=True)
    return sum("blocks" in json.loads(line).get("flags", "") for line in dump.splitlines())


class BlockJob:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.lines: list[str] = []
        self.input, self.output = cluster.root / "lines.log", cluster.root / "lines.out"
        self.input.touch()
        cluster.deploy("lines_in", connector("lines_in", "file_source", "s/lines", 'node = "n1"', f'paths = ["{self.input}"]'))
        cluster.deploy("lines_out", connector("lines_out", "file_sink", "s/lines", 'node = "n2"', f'path = "{self.output}"\nformat = "raw"'))

    def write(self, count: int) -> None:
        lines = [f'line {number} with "quotes", a \\ and ü' for number in range(len(self.lines), len(self.lines) + count)]
        self.lines += lines
        with self.input.open("a", encoding="utf-8") as file:
            file.write("\n".join(lines) + "\n")

    def check(self) -> None:
        eventually(lambda: self.output.exists() and self.output.stat().st_size >= self.input.stat().st_size, "the output")
        assert self.output.read_bytes() == self.input.read_bytes(), "the output differs from the input"
        eventually(lambda: all(node.payloads("s/lines") == self.lines for node in self.cluster.nodes), "the lines on every node")
