# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of the post about RabbitMQ, and compares their output."""
import unittest

from tests.docs import tutorial
from tests.support.command_line import BUILD, SOURCE, main

POST = SOURCE / "docs/tutorials/rabbitmq.md"


class Post(unittest.TestCase):
    def test_its_commands_print_what_it_shows(self):
        ran, skipped = tutorial.play(str(POST), str(BUILD), screenshots=False)
        self.assertEqual((ran > 15, skipped), (True, 0))

    def test_its_files_equal_the_examples_and_have_under_50_lines(self):
        for project in "rabbitmq_source", "rabbitmq_sink":
            for name, language in (f"{project}/{project}.py", "python"), (f"{project}/pyproject.toml", "toml"):
                lines = (SOURCE / "sdk/examples" / name).read_text().splitlines(keepends=True)
                self.assertLess(len(lines), 50, name)
                self.assertTrue(f"<!-- file: {name} -->\n```{language}\n{''.join(lines[1:])}```" in POST.read_text(), f"{name} differs")


if __name__ == "__main__":
    main()
