# SPDX-License-Identifier: Apache-2.0
"""An author's first edits of a generated source: a C library of the same name, other settings, and a written fetch.

Usage: editing_test.py BUILD
"""
import re
import tempfile
import unittest
from pathlib import Path

from tests.integration.scaffold import scaffold_test
from tests.support.command_line import BUILD, main

NAME = "sqlite3"


class Editing(unittest.TestCase):
    def edit(self, name, pattern, replacement):
        path = self.project / name
        text, count = re.subn(pattern, replacement, path.read_text())
        self.assertGreater(count, 0, f"{name} lacks {pattern}")
        path.write_text(text)

    def test_only_the_placeholder_test_fails_and_says_so(self):
        scratch = self.enterContext(tempfile.TemporaryDirectory(prefix="sluice-editing-"))
        prefix, compilers = scaffold_test.installed([BUILD], scratch)
        world = scaffold_test.World(f"{scratch}/world", prefix, compilers[0])
        configure, build, test, _ = world.scaffold("source", NAME)
        self.project = Path(world.folder) / NAME
        for name in ("src/settings.hpp", "src/settings.cpp", "tests/valid_config.hpp", f"tests/{NAME}_test.cpp"):
            self.edit(name, "connection_string", "database")
        for name in ("src/settings.hpp", "src/settings.cpp"):
            self.edit(name, r".*auth_token.*\n", "")
        self.edit("src/back_end.cpp", r'(?m)^#include "back_end.hpp"', r"\g<0>\ntypedef struct sqlite3 sqlite3;")
        self.edit("src/back_end.cpp", r"(?s)throw sluice::FatalError.*?\}\);", "const sqlite3* database = nullptr;\nreturn {.caught_up = !database};")
        world.run(f"{configure} -DCMAKE_UNITY_BUILD=ON")
        world.run(f"{build} --target readme")
        readme = (self.project / "README.md").read_text()
        self.assertIn("| `database` |", readme)
        self.assertNotIn("| `auth_token` |", readme)
        output = world.run(test, expected=8)
        self.assertIn(" 1 tests failed", output)
        self.assertIn("delete tests/todo_test.cpp", output)
        self.assertNotIn("GetParam", output)
        for page in re.findall(r"`(reference/\S+\.md)`", readme):
            self.assertTrue((Path(prefix) / "share/doc/sluice/manual" / page).is_file(), page)


if __name__ == "__main__":
    main()
