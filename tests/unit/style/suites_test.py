#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks how CI selects its suites, in a scratch repository with the real .ci/suites.toml."""
import os
import shutil
import subprocess
import tempfile
import tomllib
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
SUITES = tomllib.loads((ROOT / ".ci/suites.toml").read_text())


class Selection(unittest.TestCase):
    def setUp(self):
        self.repository = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith(("GIT_", "SLUICE_CI_"))}
        self.call("git", "init", "--quiet")
        shutil.copytree(ROOT / ".ci", self.repository / ".ci")

    def call(self, *command, **variables):
        return subprocess.run(command, cwd=self.repository, env=self.environment | variables, check=True, stdout=subprocess.PIPE,
                              text=True).stdout.split()

    def commit(self, hour, path):
        (self.repository / path).parent.mkdir(parents=True, exist_ok=True)
        (self.repository / path).write_text(str(hour))
        self.call("git", "add", path)
        self.call("git", "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "--quiet", "--message", path,
                  GIT_COMMITTER_DATE=f"2020-01-01T{hour:02}:00:00Z")

    def test_recent_commits_select_their_suites(self):
        self.commit(0, "LICENSE")
        self.commit(1, "connectors/sinks/mongodb_sink/src/sink.cpp")
        self.commit(8, "connectors/lib/s3/client.cpp")
        self.commit(9, "connectors/sinks/kafka_sink/README.md")
        self.assertEqual(self.call(".ci/suites.py", "--list", "touched"), ["s3"])
        self.assertEqual(self.call(".ci/suites.py", "--list", "touched", SLUICE_CI_BASE="HEAD~3"), ["mongodb", "s3"])
        [rotating] = self.call(".ci/suites.py", "--list", "rotating")
        self.assertIn(rotating, SUITES.keys() - {"s3"})

    def test_every_path_names_a_file(self):
        for name, suite in SUITES.items():
            for path in suite["paths"] + suite.get("install", []):
                listed = subprocess.run(["git", "-C", ROOT, "ls-files", "--", path], check=True, capture_output=True).stdout
                self.assertTrue(listed, f"suite {name}: {path} matches no file")


if __name__ == "__main__":
    unittest.main(argv=["suites_test"])
