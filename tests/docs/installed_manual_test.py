# SPDX-License-Identifier: Apache-2.0
"""Installs the manual with the product's own CMake rules, in a project that needs no compiler, and follows its links."""
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from tests.support.command_line import SOURCE, main
from tests.unit.style.links_test import check_links

PROJECT = f"""cmake_minimum_required(VERSION 3.25)
project(manual NONE)
set(Python3_EXECUTABLE "{sys.executable}")
include("{SOURCE}/packaging/manual.cmake")
"""


class InstalledManual(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.scratch = Path(cls.enterClassContext(tempfile.TemporaryDirectory())).resolve()
        (cls.scratch / "CMakeLists.txt").write_text(PROJECT)
        subprocess.run(["cmake", "-G", "Ninja", "-B", "build"], cwd=cls.scratch, stdout=subprocess.DEVNULL, check=True)
        subprocess.run(["cmake", "--install", "build", "--prefix", "/usr", "--component", "daemon"], cwd=cls.scratch,
                       env=os.environ | {"DESTDIR": str(cls.scratch / "root")}, umask=0o077, stdout=subprocess.DEVNULL, check=True)
        cls.directory = cls.scratch / "root/usr/share/doc/sluice"

    def test_every_link_and_anchor_resolves_inside_the_manual(self):
        findings, linked = check_links(sorted(self.directory.rglob("*.md")), self.directory)
        self.assertEqual(findings, [])
        for name in "manual/reference/config.md", "manual/images/console.png", "connectors/README.md", "sdk/include/sluice/sink.hpp", "CHANGELOG.md":
            self.assertIn(self.directory / name, linked)

    def test_contributors_pages_are_named_but_not_installed(self):
        self.assertFalse((self.directory / "manual/internals").exists())
        self.assertIn("Internals (`docs/internals/README.md` in the source tree)", (self.directory / "manual/README.md").read_text())

    def test_every_user_can_read_it(self):
        self.assertEqual({path.stat().st_mode & 0o777 for path in self.directory.rglob("*")}, {0o644, 0o755})

    def test_the_manifest_lists_every_file(self):
        files = {f"/{path.relative_to(self.scratch / 'root')}" for path in self.directory.rglob("*") if path.is_file()}
        self.assertEqual(set((self.scratch / "build/install_manifest_daemon.txt").read_text().splitlines()), files)


if __name__ == "__main__":
    main()
