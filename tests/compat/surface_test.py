# SPDX-License-Identifier: Apache-2.0
"""Checks that every public name of a released version still exists. Usage: surface_test.py BUILD SOURCE"""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import surface
from daemon_fixture import BUILD, PROGRAM, main

RELEASE = Path(__file__).parent / "c36166b"


class ReleasedSurface(unittest.TestCase):
    def test_nothing_was_removed(self):
        current = surface.observe()
        missing = []
        for line in (RELEASE / "surface.txt").read_text().splitlines():
            subject, facts = line.split("\t")
            # A field pinned without a type was null, and may have any value.
            present = current[subject] | {fact.partition(":")[0] for fact in current[subject]}
            missing += [f"{subject}: {fact}" for fact in facts.split() if fact not in present]
        if missing:
            self.fail("this build lacks:\n" + "\n".join(missing))

    def test_every_configuration_key_is_accepted(self):
        with tempfile.TemporaryDirectory() as folder:
            shutil.copytree(RELEASE / "config", folder, dirs_exist_ok=True)
            done = subprocess.run([PROGRAM, "check"], cwd=folder, env={**os.environ, "SLUICE__PLUGINS__PATH__0": f"{BUILD}/plugins"},
                                  capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    main()
