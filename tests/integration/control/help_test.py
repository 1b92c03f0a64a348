# SPDX-License-Identifier: Apache-2.0
"""The help of every command, the option names that commands share, and the messages for mistyped names."""
import os
import re
import subprocess
import tempfile
import unittest

from tests.support.command_line import BUILD, PROGRAM, main
from tests.support.daemon import Daemon


def run(*arguments):
    return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, timeout=120, check=False)


def all_help(words=()):
    """Yields the words and the help of each command."""
    text = run(*words, "--help").stdout
    yield words, text
    for group in re.findall(r"^[\w ]*commands:\n(.*?)\n\n", text, re.MULTILINE | re.DOTALL):
        for name in re.findall(r"^  (\S+)", group, re.MULTILINE):
            yield from all_help((*words, name))


class Help(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.help = dict(all_help())

    def test_groups_list_every_command(self):
        for words in ((), ("connector",)):
            self.assertGreaterEqual(len(re.findall(r"^\w+ commands:$", self.help[words], re.MULTILINE)), 3)
            offered = {word for word in run("complete", "--", *words).stdout.split() if not word.startswith("-")}
            self.assertEqual({path[-1] for path in self.help if path and path[:-1] == words}, offered)

    def test_shows_value_names_and_no_parser_syntax(self):
        for words, text in self.help.items():
            self.assertNotRegex(text, r"FLOAT|\bU?INT\b|BOOLEAN|TEXT[=:]|REQUIRED|Needs:|Excludes:", words)
        self.assertRegex(self.help["run",], r"--config FILE .*\(default: sluice.toml; not with FILE\)")
        self.assertRegex(self.help["run",], r"--idle-seconds SECONDS .*\(0.1 to 86400; default: 7; only with --until-drained\)")
        self.assertRegex(self.help["run",], r"--until-drained  +Exit")
        self.assertNotIn("tables", self.help["consume",])

    def test_the_options_of_copy_are_grouped_by_job(self):
        text = self.help["copy",]
        self.assertNotIn("not with", text)
        self.assertRegex(text, r"(?s)Options for loading files:\n.*--bad-rows.*Options for moving a database:\n.*--with-schema")

    def test_examples_use_existing_commands_and_options(self):
        examples = [line.split() for text in self.help.values() for line in re.findall(r"^  sluice (.*)", text, re.MULTILINE)]
        commands = [max((path for path in self.help if path == tuple(words[:len(path)])), key=len) for words in examples]
        self.assertGreaterEqual(len(set(commands)), 20)
        for words, command in zip(examples, commands, strict=True):
            self.assertNotIn("commands:", self.help[command], words)
            for option in (word for word in words if word.startswith("--")):
                self.assertRegex(self.help[command], rf"(?m)^  (\S+,)?{option}[ ,]", words)


class Messages(unittest.TestCase):
    def test_a_specific_message_gets_no_generic_hint(self):
        with tempfile.TemporaryDirectory() as folder:
            for words in (("new", "sink", "Acme", "--dir", folder), ("init", "--source", "fiel", "--sink", "stdout", "--dir", folder),
                          ("explain", "sqlite.failed")):
                done = run(*words)
                self.assertEqual((done.returncode, len(done.stderr.splitlines())), (1, 1), done.stderr)
        self.assertNotIn("did you mean", done.stderr)

    def test_new_refuses_the_name_of_an_installed_plugin(self):
        with tempfile.TemporaryDirectory() as folder:
            done = run("new", "sink", "file_sink", "--dir", folder)
            self.assertEqual((done.returncode, os.listdir(folder)), (1, []))
        self.assertRegex(done.stderr, r"already installed as \S+/file_sink.so")


class TopicOptions(unittest.TestCase):
    def test_create_and_retention_take_the_same_names_and_units(self):
        daemon = self.enterContext(Daemon(BUILD, {})).start()
        daemon.run_json("topic", "create", "t/changed")
        cases = [("--age 7d", "age_ms", 604_800_000), ("--retention-age-ms 2h", "age_ms", 7_200_000), ("--retention-age-ms 5000", "age_ms", 5000),
                 ("--age unlimited", "age_ms", None), ("--bytes 2GiB", "bytes", 2 << 30), ("--retention-bytes 1GiB", "bytes", 1 << 30),
                 ("--bytes unlimited", "bytes", None), ("--hard-bytes unlimited", "hard_bytes", None),
                 ("--wait-for-consumers=true", "wait_for_consumers", True), ("--wait-for-consumers=false", "wait_for_consumers", False)]
        for number, (options, field, expected) in enumerate(cases):
            for command in (("create", f"t/new{number}"), ("retention", "t/changed")):
                self.assertEqual(daemon.run_json("topic", *command, *options.split())["options"]["retention"][field], expected, (command, options))
        for command in (("create", "t/bad"), ("retention", "t/changed")):
            code, _, error = daemon.run("topic", *command, "--age", "3600")
            self.assertNotEqual(code, 0)
            self.assertIn("use a duration such as 7d", error)


if __name__ == "__main__":
    main()
