# SPDX-License-Identifier: Apache-2.0
"""Checks the frozen configuration files of each released version. Usage: config_test.py BUILD"""
import os
import shutil
import subprocess
import tempfile
import tomllib
import types
import unittest
from pathlib import Path

from tests.support.access import make_certificate
from tests.support.command_line import BUILD, PROGRAM, main

HERE = Path(__file__).parent
# The files of each release set the keys that it added.
RELEASES = ("aeaeaf7", "3522de02", "055c8a1a")


def dotted_keys(value, prefix=""):
    if isinstance(value, dict):
        for name, child in value.items():
            yield prefix + name
            yield from dotted_keys(child, f"{prefix}{name}.")
    elif isinstance(value, list):
        for child in value:
            yield from dotted_keys(child, prefix)


class ReleasedConfiguration(unittest.TestCase):
    def copy(self, release):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(HERE / release / "config", root, dirs_exist_ok=True)
        make_certificate(types.SimpleNamespace(root=root))
        return root

    def assert_succeeds(self, root, *words):
        done = subprocess.run([PROGRAM, *words], cwd=root, env={**os.environ, "SLUICE__PLUGINS__PATH__0": f"{BUILD}/plugins"},
                              capture_output=True, text=True, timeout=240)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_every_key_is_accepted(self):
        for release in "c36166b", *RELEASES:
            root = self.copy(release)
            for file in sorted(root.glob("*.toml")):
                with self.subTest(release=release, file=file.name):
                    self.assert_succeeds(root, "check", "--config", file)

    def test_transforms_and_formats_give_the_released_output(self):
        for release in RELEASES:
            root = self.copy(release)
            self.assert_succeeds(root, "test", *sorted(root.glob("cases/*.toml")))

    def test_the_files_set_every_pinned_key(self):
        pins = dict(line.split("\t") for line in (HERE / RELEASES[-1] / "surface.txt").read_text().splitlines())
        for kind, pattern in ("daemon", "*.toml"), ("connector", "*.d/*.toml"):
            pinned = {fact for fact in pins[f"configuration: {kind}"].split() if ":" not in fact and "=" not in fact}
            files = [file for release in RELEASES for file in (HERE / release / "config").glob(pattern)]
            written = {key for file in files for key in dotted_keys(tomllib.loads(file.read_text()))}
            self.assertEqual(pinned - written, set())


if __name__ == "__main__":
    main()
