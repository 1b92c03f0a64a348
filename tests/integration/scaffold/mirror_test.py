# SPDX-License-Identifier: Apache-2.0
"""The project of `sluice new sink NAME --mirror` passes the conformance suite, as generated and with the post's SQLite target.

Usage: mirror_test.py BUILD
"""
import re
import tempfile
import unittest

from tests.docs import tutorial
from tests.integration.scaffold import scaffold_test
from tests.support.command_line import BUILD, SOURCE, main


class Mirror(unittest.TestCase):
    def test_the_generated_project_passes_by_the_printed_commands(self):
        scratch = self.enterContext(tempfile.TemporaryDirectory(prefix="sluice-mirror-scaffold-"))
        prefix, compilers = scaffold_test.installed([BUILD], scratch)
        world = scaffold_test.World(f"{scratch}/world", prefix, compilers[-1])
        self.assertIn("only C++", world.run(f"{world.program} new sink copy --mirror --lang python", expected=1))
        configure, build, test, run = re.findall(r"(?m)^  (\S.*)$", world.run(f"{world.program} new sink copy --mirror"))
        world.run(configure)
        self.assertNotIn("warning", world.run(build))
        self.assertEqual(scaffold_test.tests_passed(world.run(f"{test} --parallel 2")), 2)
        self.assertIn("request_snapshots = true", world.run(run.replace(" run ", " check --expand ")))

    def test_the_post_prints_what_it_shows(self):
        ran, skipped = tutorial.play(str(SOURCE / "docs/tutorials/mirror-sink.md"), str(BUILD), screenshots=False)
        self.assertEqual((ran > 8, skipped), (True, 1))


if __name__ == "__main__":
    main()
