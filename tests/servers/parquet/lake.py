# SPDX-License-Identifier: Apache-2.0
"""A daemon whose s3_sink writes Parquet to a local directory, and DuckDB to read it."""
import json
import unittest
from decimal import Decimal

import duckdb

from tests.support.command_line import BUILD
from tests.support.connector_files import connector, toml
from tests.support.daemon import UNAVAILABLE, Daemon
from tests.support.waiting import wait_for


def settings(**values):
    return "".join(f"{name} = {toml(value)}\n" for name, value in values.items() if value is not None)


def exact_json(text):
    return json.loads(text, parse_float=Decimal)


class LakeTest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.root = self.daemon.root
        (self.root / "in").mkdir()
        self.db = self.enterContext(duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1}))
        self.db.execute("SET TimeZone = 'UTC'")

    def source(self, top="", **config):
        self.daemon.deploy("in", connector("in", "file_source", "s/t", top, settings(paths=["../in/*"], **config)))

    def sink(self, top="", flush="1h", topic="s/t", **config):
        config = {"directory": "../lake", "format": "parquet", "path_template": "t"} | config
        self.daemon.deploy("out", connector("out", "s3_sink", topic, f'batching.flush_interval = "{flush}"\n{top}', settings(**config)))

    def add_lines(self, lines):
        with (self.root / "in/lines").open("a") as file:
            file.writelines(f"{line if isinstance(line, str) else json.dumps(line)}\n" for line in lines)

    def wait(self, condition, what):
        try:
            return wait_for(condition, what, interval=0.05, tolerate=UNAVAILABLE)
        except AssertionError as error:
            error.add_note(self.daemon.log_tail())
            raise

    def drain(self):
        code, out, err = self.daemon.run("run", "--until-drained", "--idle-seconds", "1")
        self.assertEqual(code, 0, out + err)

    def convert(self, lines, top="", source_top="", **config):
        """Writes the lines in one upload, unless the settings force more. Returns the dead letters' error texts by offset."""
        self.add_lines(lines)
        self.source(source_top)
        self.sink(top, flush="2s", **config)
        self.daemon.start()
        total = len((self.root / "in/lines").read_bytes().splitlines())
        self.wait(lambda: sum(part["committed_next"] for part in self.daemon.status("out")["partitions"]) >= total, "all records")
        return self.finish()

    def finish(self):
        letters = self.daemon.run_json("dlq", "list", "out", "--limit", "1000")["dead_letters"]
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log_tail())
        return {letter["source"]["offset"]: json.dumps(letter) for letter in letters}

    def conflicts(self, key="out"):
        return [each["text"] for each in self.daemon.status(key)["conditions"] if each["code"] == "parquet.type_conflict"]

    def files(self):
        return sorted((self.root / "lake").rglob("*.parquet"))

    def query(self, sql, options=""):
        """`lake` in the statement is a view of all files."""
        self.db.execute(f"CREATE OR REPLACE VIEW lake AS FROM read_parquet('{self.root}/lake/**/*.parquet', union_by_name = true{options})")
        return self.db.execute(sql).fetchall()

    def types(self, select="*"):
        return {row[0]: row[1] for row in self.query(f"DESCRIBE SELECT {select} FROM lake")}
