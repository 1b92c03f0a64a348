# SPDX-License-Identifier: Apache-2.0
"""Runs the SDK's tests that need httpx with the checkout's Python and the latest httpx and requests. CTest runs them only with Debian's versions."""
import subprocess
import unittest

from tests.support.command_line import BUILD, SOURCE, main
from tests.support.python_wheels import WHEELS


class LatestHttpx(unittest.TestCase):
    def test_the_sdk_passes(self):
        for name in "http", "recipes", "records", "story":
            with self.subTest(name):
                done = subprocess.run(["env", f"PYTHONPATH={SOURCE}:{SOURCE}/sdk/python", WHEELS.parent / "bin/python", "-B", "-m",
                                       f"tests.integration.python.{name}_test", BUILD], capture_output=True, text=True, check=False)
                self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    main()
