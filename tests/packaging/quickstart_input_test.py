#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks which files scripts/quickstart.sh takes as its input."""
import gzip
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SNAPSHOT = Path(__file__).resolve().parents[2] / "scripts/lib/snapshot.py"


class Input(unittest.TestCase):
    def snapshot(self, content):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "in").write_bytes(content)
        return subprocess.run([sys.executable, SNAPSHOT, folder / "in", folder / "copy"], capture_output=True, text=True, check=False), folder / "copy"

    def test_ordinary_text_is_copied(self):
        for content in b"a\nb\n", b"a\r\nb\r\n", b"\xef\xbb\xbfa\n", b"caf\xe9\n":
            self.assertEqual(self.snapshot(content)[1].read_bytes(), content)

    def test_a_file_that_cannot_be_compared_is_refused_with_the_cause(self):
        for content, cause in {b"": "empty", gzip.compress(b"a\n"): "compressed", "a\n".encode("utf-16"): "UTF-16", b"a\rb\r": "CR alone",
                               b"x" * 2_000_000 + b"\n": "1 MiB"}.items():
            done, copy = self.snapshot(content)
            self.assertEqual((done.returncode, copy.exists()), (1, False))
            self.assertIn(cause, done.stderr)


if __name__ == "__main__":
    unittest.main()
