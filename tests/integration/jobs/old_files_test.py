# SPDX-License-Identifier: Apache-2.0
"""The setting `ignore_older` of file_source."""
import gzip
import json
import os
import time
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon


class OldFiles(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.logs, self.out = self.daemon.root / "logs", self.daemon.root / "out"
        self.logs.mkdir()
        self.daemon.deploy("j", "edition = 3\n" + job_section("source", "file_source", paths=[f"{self.logs}/*"], ignore_older="1d")
                           + job_section("sink", "file_sink", path=str(self.out), format="raw"))

    def append(self, name, content, days_ago=0):
        with (self.logs / name).open("ab") as file:
            file.write(content)
        os.utime(self.logs / name, (time.time() - days_ago * 86400,) * 2)

    def drain(self):
        self.daemon.cli("run", "--until-drained")
        return self.out.read_text().splitlines() if self.out.exists() else []

    def test_only_what_is_appended_to_an_old_file_is_read(self):
        for name, content in ("a.log", b"old\n"), ("b.log", b"old\nno newline"), ("c.log.gz", gzip.compress(b"old\n")):
            self.append(name, content, days_ago=2)
        self.assertEqual(self.drain(), [])
        self.append("a.log", b"appended\n")
        self.append("d.log", b"recent\n", days_ago=0.9)
        self.append("e.log", b"old\n", days_ago=2)
        self.assertCountEqual(self.drain(), ["appended", "recent"])

    def test_an_old_csv_file_keeps_its_header(self):
        self.append("a.csv", b"id,name\n1,old\n", days_ago=2)
        self.assertEqual(self.drain(), [])
        self.append("a.csv", b"2,new\n")
        self.assertEqual([json.loads(line) for line in self.drain()], [{"id": 2, "name": "new"}])

    def test_a_long_stop_loses_no_generation_of_a_followed_log(self):
        self.append("a.log", b"old\n", days_ago=9)
        self.assertEqual(self.drain(), [])
        self.append("a.log", b"one\n", days_ago=8)
        (self.logs / "a.log").rename(self.logs / "a.log.2")
        self.append("a.log.1", b"two\n", days_ago=7)
        self.append("a.log", b"three\n", days_ago=6)
        self.assertEqual(self.drain(), ["one", "two", "three"])


if __name__ == "__main__":
    main()
