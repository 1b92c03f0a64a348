# SPDX-License-Identifier: Apache-2.0
"""The manual, the templates and the console name the newest edition."""
import re
import subprocess
import unittest
from pathlib import Path

from scripts.lib.settings_tables import default_notes, table_of
from tests.support.command_line import main

ROOT = Path(__file__).resolve().parents[2]
NEWEST = re.search(r"kNewestEdition = (\d+);", (ROOT / "runtime/config/jobs/declaration.hpp").read_text(encoding="utf-8"))[1]
PATTERNS = ("README.md", "docs/*.md", "connectors/*.md", "connectors/*/config.example.toml", "sdk/*.md", "sdk/*.toml", "templates/*.md",
            "templates/*.toml", "deploy/*", "scripts/quickstart.sh")
ABOUT_OLDER_EDITIONS = ("docs/guides/upgrading.md", "docs/adr/")


def examples(name):
    text = (ROOT / name).read_text(encoding="utf-8")
    return re.findall(r"^ *```toml\n(.*?)^ *```", text, re.DOTALL | re.MULTILINE) if name.endswith(".md") else [text]


def is_whole_file(example):
    """Tells a job file or connector file from an excerpt of one."""
    kinds = ((r"\[source\]", r"\[sinks?[].]"), ("key = ", 'type = "(source|sink)"', "plugin = "))
    return any(all(re.search(f"(?m)^ *{line}", example) for line in lines) for lines in kinds)


def names_newest_edition(example):
    before_tables = re.split(r"(?m)^ *\[\[?(?:source|sinks?|streams|plugin_config)\b", example)[0]
    return re.search(rf"(?m)^ *edition = {NEWEST}\b", before_tables) is not None


class Examples(unittest.TestCase):
    def test_every_job_file_and_connector_file_names_the_newest_edition(self):
        names = subprocess.check_output(["git", "ls-files", *PATTERNS], cwd=ROOT, text=True).splitlines()
        files = [(name, example) for name in names if not name.startswith(ABOUT_OLDER_EDITIONS)
                 for example in examples(name) if is_whole_file(example)]
        self.assertGreater(len(files), 50)
        self.assertEqual([name for name, example in files if not names_newest_edition(example)], [], f"add `edition = {NEWEST}`")

    def test_the_console_writes_the_newest_edition(self):
        self.assertIn(f"EDITION_LINE = 'edition = {NEWEST}'", (ROOT / "runtime/api/console/web/data/toml.js").read_text(encoding="utf-8"))


class SettingsTables(unittest.TestCase):
    def test_a_cell_starts_with_the_newest_default(self):
        notes = default_notes({"x-sluice-job": """defaults = [
            { edition = 2, plugin_config = { second = true, both = "b" } },
            { edition = 3, plugin_config = { third = true, both = "c" } },
            { edition = 3, when.mode = ["cdc", "upsert"], plugin_config.keyed = true },
            { edition = 2, jobs_only = true, plugin_config.table = "b" },
            { edition = 3, jobs_only = true, plugin_config.table = "c" },
        ]"""})
        self.assertEqual({key: re.sub(r"\[(.*?)\]\(.*?\)", r"\1", note) for key, note in notes.items()}, {
            "second": "`true`; {} in edition 1",
            "third": "`true`; {} before edition 3",
            "both": '`"c"`; differs before edition 3',
            "keyed": "`true` in `cdc` or `upsert` mode; {} before edition 3",
            "table": '{}; `"c"` in a job since edition 3',
        })

    def test_a_key_is_described_or_named_with_its_place(self):
        def text(description):
            return {"type": "string", "default": "", "description": description}

        table = table_of("loki_sink", {"properties": {
            "tenant": text("Own."), "username": text("User for HTTP basic authentication."), "password": text("In other words."),
            "load": text("Unlisted."), "page_size": text("Advanced."), "tls": {"properties": {"ca_file": text("Shared.")}}}})
        self.assertEqual(re.findall(r"^\| `(.+?)`", table, re.MULTILINE), ["tenant", "password"])
        self.assertEqual(re.findall(r"(shared settings|http_source|plugin inspect loki_sink).*: (.*)\.", table),
                         [("shared settings", "`tls.ca_file`"), ("http_source", "`username`"), ("plugin inspect loki_sink", "`page_size`")])

    def test_a_key_is_named_once(self):
        url = {"type": "string", "description": "Own.", "x-sluice-replaces": ["username", "database"]}
        username = {"type": "string", "default": "", "description": "User for HTTP basic authentication."}
        table = table_of("clickhouse_sink", {"properties": {"url": url, "username": username, "database": username}})
        self.assertEqual(re.findall(r"^\| `(.+?)`", table, re.MULTILINE), ["url", "database"])
        self.assertEqual(re.findall(r".*`username`.*", table), ["You can write parts of `url` separately: `username`."])

    def test_a_key_can_be_advanced_in_one_connector(self):
        schema = {"properties": {"time_field": {"type": "string", "description": "Own."}}}
        self.assertIn("| `time_field` |", table_of("loki_sink", schema))
        self.assertTrue(table_of("s3_sink", schema).endswith("---|\n\n`sluice plugin inspect s3_sink` describes these advanced settings: `time_field`.\n"))


if __name__ == "__main__":
    main()
