# SPDX-License-Identifier: Apache-2.0
"""Runs scripts/site.sh on a small manual. Usage: python3 -m tests.docs.site_test"""
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGES = {
    "README.md": "# Home\n\n[Manual](docs/README.md)\n",
    "docs/README.md": "# Manual\n\n## Start\n\n[Guide](guide.md) and [a post](posts/a.md)\n\n## Posts\n\n[Posts](posts/README.md)\n",
    "docs/guide.md": "# Guide\n\nSteps:\n- [Open](../job.toml)\n- [Go](#max_bytes-and-more)\n\n## `max_bytes` and more\n\n| A |\n|---|\n| `a\\|b` |\n",
    "docs/posts/README.md": "# Posts\n\n1. [B](b.md)\n2. [A](a.md)\n",
    "docs/posts/a.md": "# Post A\n",
    "docs/posts/b.md": "# Post B\n",
    "job.toml": "answer = 42\n",
}


class Site(unittest.TestCase):
    def setUp(self):
        self.tree = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in "scripts", "runtime/api/console/web":
            shutil.copytree(ROOT / folder, self.tree / folder)

    def build(self, changes):
        for name, text in (PAGES | changes).items():
            (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
            (self.tree / name).write_text(text)
        return subprocess.run([self.tree / "scripts/site.sh"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def page(self, name):
        return (self.tree / "build/site" / name).read_text()

    def assert_fails(self, changes, *messages):
        done = self.build(changes)
        self.assertEqual(done.returncode, 1, done.stdout)
        for message in messages:
            self.assertIn(message, done.stdout)

    def test_orders_posts_by_their_index_and_shows_linked_files(self):
        done = self.build({})
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertEqual(re.search(r'<link rel="next" href="(.*?)"', self.page("docs/posts/b.html"))[1], "a.html")
        self.assertIn('<li><a href="../job.toml.html">Open</a></li>', self.page("docs/guide.html"))
        self.assertIn("<td><code>a|b</code></td>", self.page("docs/guide.html"))
        self.assertIn("answer", self.page("job.toml.html"))

    def test_the_blog_also_lists_the_posts_of_another_tab(self):
        done = self.build({"docs/README.md": "# Manual\n\n## Tutorials\n\n[A](posts/a.md)\n\n## Start\n\n[Guide](guide.md)\n\n## Blog\n\n[Posts](posts/README.md)\n"})
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertEqual(re.search(r'<link rel="next" href="(.*?)"', self.page("docs/posts/a.html"))[1], "../guide.html")
        blog = self.page("docs/posts/index.html").split("md-nav__item--active", 1)[1].split("</nav>", 1)[0]
        menu = re.findall(r'<a href="([^"]*)" class="md-nav__link ?">\s*<span class="md-ellipsis">\s*(Post \w)', blog)
        self.assertEqual(menu, [("b.html", "Post B"), ("a.html", "Post A")])

    def test_the_sidebar_names_the_first_connector_of_a_section(self):
        done = self.build({"docs/README.md": PAGES["docs/README.md"] + "\n## Connectors\n\n[All](../connectors/README.md)\n",
                           "connectors/README.md": "# Connectors\n\n## Sinks\n\n[a](sinks/a_sink/README.md), [b](sinks/b_sink/README.md)\n",
                           "connectors/sinks/a_sink/README.md": "# a_sink\n", "connectors/sinks/b_sink/README.md": "# b_sink\n"})
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertRegex(self.page("connectors/sinks/b_sink/index.html"), r'class="md-nav__link ?">\s*<span class="md-ellipsis">\s*a_sink')

    def test_names_a_contributors_page_without_including_it(self):
        done = self.build({"docs/internals/log.md": "# Log\n\n## Segments\n", "docs/posts/a.md": "# A\n\n[The `log` format](../internals/log.md#segments)\n"})
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertIn("The <code>log</code> format (<code>docs/internals/log.md</code> in the source tree)", self.page("docs/posts/a.html"))
        self.assertFalse((self.tree / "build/site/docs/internals").exists())

    def test_broken_link_fails(self):
        self.assert_fails({"docs/posts/a.md": "# A\n\n[Gone](gone.md)\n"}, "gone.md")

    def test_broken_anchor_fails(self):
        self.assert_fails({"docs/posts/a.md": "# A\n\n[Gone](b.md#gone)\n"}, "#gone")

    def test_unlisted_pages_fail(self):
        self.assert_fails({"docs/posts/c.md": "# C\n", "connectors/sinks/new_sink/README.md": "# new_sink\n"},
                          "docs/posts/c.md is not in the navigation", "new_sink/README.md is not in the navigation")

    def test_image_from_another_host_fails(self):
        self.assert_fails({"docs/posts/a.md": "# A\n\n![Logo](https://example.com/logo.png)\n"}, "a.html loads from another host")

    def test_keeps_a_directory_that_is_no_site(self):
        self.assert_fails({"build/site/notes.txt": "mine"}, "is not empty")
        self.assertEqual(self.page("notes.txt"), "mine")


if __name__ == "__main__":
    unittest.main()
