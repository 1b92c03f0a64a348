# SPDX-License-Identifier: Apache-2.0
"""Checks that sdk/blog/check_post.py accepts correct posts and rejects wrong ones. Usage: python3 -m tests.docs.check_post_test"""
import contextlib
import random
import subprocess
import tempfile
import unittest
import venv
from pathlib import Path

from sdk.blog import check_post
from tests.support.seed import choose_seed


def console(*lines):
    return "\n".join(["```console", *lines, "```", ""])


TRUE = console("$ true")
FILE = "<!-- file: a/b.txt -->\n```text\none 'x' $HOME\ntwo\ntwo\n```\n"


class Comparison(unittest.TestCase):
    def test_what_may_differ(self):
        table = ["NAME  LAST ERROR  LAG", "a     no route      5", "", "retries  3"]
        for shown, printed, marks, expected in [
            (["for 3s, since 2026-01-02T03:04:05.1Z"], ["for  1m 20s, since 2027-01-02T03:04:05.678Z"], {}, True),
            (["5 sent"], ["6 sent"], {}, False),
            (['delay = "3s"'], ['delay = "4s"'], {}, False),
            (["a"], ["a", "b"], {}, False),
            (["a", "…", "d…"], ["a", "b", "c", "done"], {}, True),
            (table, [table[0], "a  timed out  5", "", "retries  10"], {"varies": "LAST ERROR, retries"}, True),
            (table, [table[0], "a  no route  6", "", "retries  3"], {"varies": "LAST ERROR, retries"}, False),
            (["id 1f, 3 rows"], ["id e0, 3 rows"], {"varies like": r"id \w+"}, True),
            (["id 1f, 3 rows"], ["id e0, 4 rows"], {"varies like": r"id \w+"}, False),
            (["done"], ["10%", "done"], {"optional": "%$"}, True),
            (["done"], ["10%", "failed", "done"], {"optional": "%$"}, False),
            (["b", "a"], ["a", "b", "c"], {"terminal": "t"}, True),
            (["b", "d"], ["a", "b", "c"], {"terminal": "t"}, False),
        ]:
            with self.subTest(shown=shown, printed=printed):
                self.assertEqual(check_post.matches(shown, printed, marks), expected)

    def test_random_markup_is_parsed_or_rejected(self):
        seed = choose_seed()
        choose = random.Random(seed)
        pieces = ["```", "```console", "```diff", "<!--", "-->", "<!-- exit", "<!-- file: a -->", "<!-- run:", "$ a", "> b", "\\", "@@", "+", "-", "é", ""]
        for _ in range(5000):
            text = "".join(choose.choice(pieces) + choose.choice("\n\n ") for _ in range(choose.randrange(12)))
            with contextlib.suppress(check_post.Failed):
                for step in check_post.parse(text):
                    check_post.commands(step)
            with contextlib.suppress(check_post.Failed):
                check_post.apply_diff("a\n", text)


class Posts(unittest.TestCase):
    """These posts use only the shell, so the installation is one empty file."""

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "bin").mkdir()
        (self.folder / "bin/sluice").touch()
        self.post = self.folder / "post.md"

    def check(self, text, *options):
        self.post.write_text(text)
        return subprocess.run([check_post.__file__, "--prefix", self.folder, "--timeout", "2", *options, self.post], capture_output=True, text=True)

    def test_accepts_every_kind_of_step(self):
        done = self.check(FILE + "<!-- edit: a/b.txt -->\n```diff\n one 'x' $HOME\n-two\n+2\n```\n<!-- excerpt: a/b.txt -->\n```text\n2\ntwo\n```\n" +
                          "<!-- terminal: t -->\n" + console("$ echo up && sleep 100 > /dev/null  # a comment", "up") +
                          "<!-- ctrl-c: t -->\n<!-- run:\nN=0\n-->\n<!-- wait: test $((N += 1)) = 2 -->\n" +
                          "<!-- settles -->\n" + console("$ echo \\", "  $((N += 1))", "4") + "<!-- exit 3 -->\n" + console("$ (exit 3)") +
                          "<!-- quiet -->\n" + console("$ echo noise", "$ whoami", "you") + "<!-- not run: fails -->\n" + console("$ false"))
        self.assertEqual((done.stdout, done.stderr), (f"{self.post}: 5 commands ran, 1 blocks marked not run\n", ""))

    def test_ignores_the_directives_of_other_tools(self):
        self.assertEqual(self.check("Intro.\n<!-- more -->\n<!--truncate-->\n<!-- markdownlint-disable MD013 -->\n" + TRUE).stderr, "")

    def test_rejects(self):
        for text, message in [
            (console("$ echo a", "b"), "--- shown\nb\n--- printed\na"),
            (console("$ false", "$ true"), "exit status 1, expected 0"),
            ("<!-- quiet -->\n" + console("$ false"), "exit status 1, expected 0"),
            ("<!-- exit 1 -->\n" + TRUE, "exit status 0, expected 1"),
            (console("$ echo 'unclosed"), "exit status 2"),
            (console("$ exit"), "the shell exited"),
            ("<!-- wait: false -->\n" + TRUE, "line 1: $ false"),
            (TRUE + "<!-- run: false -->\n", "line 4: $ false"),
            (FILE + "<!-- edit: a/b.txt -->\n```diff\n-two\n```\n", "occur 2 times"),
            (FILE + "<!-- excerpt: a/b.txt -->\n```text\nwo\n```\n", "does not contain"),
            ("<!-- terminal: t -->\n" + TRUE + "<!-- wait: test -s /tmp/.terminals/t.status -->\n<!-- ctrl-c: t -->\n", "No such process"),
            ("<!-- setles -->\n" + TRUE, "unknown comment"),
            ("<!-- settles -->\ntext\n" + TRUE, "directly before a block"),
            ("```sh\nfalse\n```\n", "```console block"),
            ("```\nfalse\n```\n" + TRUE, "name the block's language"),
            ("```\n$ false\n```\n" + TRUE, "```console block"),
            ("```text\n$ false\n```\n" + TRUE, "```console block"),
            ("~~~ Shell-Session\nfalse\n~~~\n" + TRUE, "```console block"),
            ("~~~ console\n$ false\n~~~\n", "exit status 1, expected 0"),
            ("Run:\n\n    $ false\n\n" + TRUE, "indented block"),
            ("- item\n  ```console\n  $ false\n  ```\n", "indented block"),
            ("```console\n$ true\n", "not closed"),
            ("Only prose.\n", "no command ran"),
        ]:
            with self.subTest(text):
                done = self.check(text)
                self.assertEqual(done.returncode, 1)
                self.assertIn(message, done.stderr)

    def test_update_rewrites_only_wrong_output(self):
        kept = console("$ echo took 2s", "took 9s")
        self.assertEqual(self.check(console("$ seq 2", "?", "$ echo b") + kept, "--update").returncode, 0)
        self.assertEqual(self.post.read_text(), console("$ seq 2", "1", "2", "$ echo b", "b") + kept)

    def test_a_post_changes_only_its_own_copies(self):
        plugin = self.folder / "mine.so"
        plugin.write_text("plugin\n")
        text = console("$ cat mine.so /opt/sluice/lib/sluice/plugins/mine.so", "plugin", "plugin", "$ rm mine.so /opt/sluice/bin/sluice")
        self.assertEqual(self.check(text, "--plugin", plugin, "--copy", plugin).stderr, "")
        self.assertTrue(plugin.exists() and (self.folder / "bin/sluice").exists())

    def test_it_sees_the_programs_that_link_into_opt(self):
        listing = "find /usr/local/bin /usr/bin -lname '/opt/*/*' ! -lname '/opt/sluice/*' -xtype f | wc -l"
        self.assertEqual(self.check(console(f"$ {listing}", subprocess.check_output(listing, shell=True, text=True).strip())).stderr, "")

    def test_a_python_file_brings_its_environment_and_modules(self):
        project = self.folder / "shop"
        venv.create(project / ".venv", symlinks=True)
        (next(project.glob(".venv/lib/*/site-packages")) / "driver.py").write_text("print('driver')")
        (project / "helper.py").write_text("import driver")
        (project / "shop.py").write_text("import helper")
        text = console("$ cd $(dirname $(realpath /opt/sluice/lib/sluice/plugins/shop.py))", "$ .venv/bin/python shop.py", "driver")
        self.assertEqual(self.check(text, "--plugin", project / "shop.py").stderr, "")


if __name__ == "__main__":
    unittest.main()
