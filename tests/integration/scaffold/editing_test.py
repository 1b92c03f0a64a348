# SPDX-License-Identifier: Apache-2.0
"""A generated C++ project is small, runs its example job, and fails its tests when the author breaks its code.

Usage: editing_test.py BUILD
"""
import re
import tempfile
import unittest
from pathlib import Path

from tests.integration.scaffold import scaffold_test
from tests.support.command_line import BUILD, main

NAME = "sqlite3"
LINES_MAX = 45


class Editing(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.scratch = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-editing-"))
        cls.prefix, cls.compilers = scaffold_test.installed([BUILD], cls.scratch)

    def check(self, kind, last_item, right, wrong):
        world = scaffold_test.World(f"{self.scratch}/{kind}", self.prefix, self.compilers[0])
        configure, build, test, stand_in, run = world.scaffold(kind, NAME)
        project = Path(world.folder) / NAME
        (source,) = (project / "src").iterdir()
        self.assertLessEqual(len(source.read_text().splitlines()), LINES_MAX)
        for page in re.findall(r"`(\w+/\S+\.md)`", (project / "README.md").read_text()):
            self.assertTrue(Path(self.prefix, "share/doc/sluice/manual", page).is_file(), page)

        code = "typedef struct sqlite3 sqlite3;\n" + source.read_text()  # a C library may have the project's name
        source.write_text(code)
        world.run(configure)
        self.assertNotIn("warning", world.run(build))
        self.assertNotIn("GetParam", world.run(test))
        world.check_example(stand_in, run, NAME, last_item)

        self.assertIn(right, code)
        source.write_text(code.replace(right, wrong))
        world.run(build)
        world.run(f"{test} --stop-on-failure", expected=8)

    def test_a_push_that_loses_a_record_fails(self):
        self.check("sink", "pot", "record : records)", "record : records.first(1))")

    def test_a_fetch_that_loses_an_item_fails(self):
        self.check("source", "item 3", "request.after->value()", "request.after->value() + 1")


if __name__ == "__main__":
    main()
