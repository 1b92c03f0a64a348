# SPDX-License-Identifier: Apache-2.0
"""No Python package of the product has an import cycle. Imports in functions and under TYPE_CHECKING count too."""
import ast
import graphlib
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def imported_files(path):
    """The modules that the file imports by a relative name."""
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.ImportFrom) and node.level > 0:
            base = path.parents[node.level - 1].joinpath(*(node.module or "").split("."))
            candidates = [base.with_suffix(".py"), *(base / f"{alias.name}.py" for alias in node.names)]
            yield from filter(Path.is_file, candidates)


class Imports(unittest.TestCase):
    def test_there_is_no_cycle(self):
        graph = {path: set(imported_files(path)) for folder in ("sdk/python", "connectors") for path in (ROOT / folder).rglob("*.py")}
        package = ROOT / "sdk/python/sluice"
        self.assertIn(package / "http_errors.py", graph[package / "errors.py"])
        graphlib.TopologicalSorter(graph).prepare()


if __name__ == "__main__":
    unittest.main()
