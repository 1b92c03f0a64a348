# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of the post about a Compose project's logs, and compares their output."""
import unittest

from tests.docs import tutorial
from tests.support.command_line import BUILD, SOURCE, main


class Post(unittest.TestCase):
    def test_its_commands_print_what_it_shows(self):
        ran, skipped = tutorial.play(str(SOURCE / "docs/tutorials/compose-logs.md"), str(BUILD), screenshots=False)
        self.assertEqual((ran > 10, skipped), (True, 0))


if __name__ == "__main__":
    main()
