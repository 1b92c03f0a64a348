# SPDX-License-Identifier: Apache-2.0
"""What edition 4 changes about placeholders, nulls and arrays."""
import json
import unittest
from typing import Any

from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon

URL = "http://127.0.0.1:1"
TEMPLATES: list[tuple[str, str, dict[str, Any]]] = [
    ("postgres_sink", "table", {"connection": "host=127.0.0.1 dbname=d"}),
    ("mysql_sink", "table", {"host": "127.0.0.1", "database": "d", "username": "u"}),
    ("sqlite_sink", "table", {"path": "out.db"}),
    ("clickhouse_sink", "table", {"url": URL}),
    ("mongodb_sink", "collection", {"url": "mongodb://127.0.0.1:1", "database": "d"}),
]


class Edition4(unittest.TestCase):
    def setUp(self) -> None:
        self.daemon = self.enterContext(Daemon(BUILD))
        self.source = job_section("source", "file_source", paths=[str(self.daemon.root / "in.jsonl")])

    def check(self, edition: int, plugin: str, **settings: Any) -> tuple[bool, str]:
        """Returns whether the job is valid, and the report."""
        self.daemon.deploy("logs", f"edition = {edition}\n" + self.source + job_section("sink", plugin, **settings))
        code, out, err = self.daemon.run("check")
        return code == 0, out + err

    def assert_refused_since_4(self, advice: str, plugin: str, **settings: Any) -> None:
        for edition in 3, 4:
            is_valid, report = self.check(edition, plugin, **settings)
            self.assertEqual(is_valid, edition == 3, report)
            self.assertIn(advice, report)

    def test_an_unknown_placeholder_is_refused(self) -> None:
        for plugin, key, settings in TEMPLATES:
            with self.subTest(plugin):
                self.assert_refused_since_4("write {field.level}", plugin, **settings, **{key: "{topic}_{level}"})
                is_valid, report = self.check(4, plugin, **settings, **{key: "{topic}_{field.level}_{date}"})
                self.assertTrue(is_valid and "placeholder" not in report, report)
        for name in "{level}", "{{.level}}", "%{[level]}":
            self.assert_refused_since_4("{field.level}", "sqlite_sink", path="out.db", table=f"logs_{name}")
        self.assert_refused_since_4("write {field.level}", "http_sink", url=URL + "/{level}")
        self.assert_refused_since_4("`filter` step", "file_sink", path="logs_{{ level }}.json")

    def test_a_strict_template_gives_the_same_advice(self) -> None:
        is_valid, report = self.check(1, "elasticsearch_sink", url=URL, index="logs_{level}")
        self.assertFalse(is_valid)
        self.assertIn("write {field.level}", report)

    def test_json_in_a_url_is_no_placeholder(self) -> None:
        is_valid, report = self.check(4, "http_sink", url=URL + '/?labels={"job":"app"}')
        self.assertTrue(is_valid, report)

    def test_if_missing_fills_a_null(self) -> None:
        self.daemon.write("in.jsonl", '{"a":null,"b":false}\n')
        step = {"type": "add_fields", "mode": "if_missing", "fields": {"a": 1, "b": 1, "c": 1}}
        jobs = {"new": (4, step, 1), "kept": (4, step | {"replace_null": False}, None), "older": (3, step, None)}
        for name, (edition, own, _) in jobs.items():
            self.daemon.deploy(name, f"edition = {edition}\n" + self.source + job_section("sink", "file_sink", path=f"../{name}.out", transforms=[own]))
        self.assertEqual(self.daemon.spawn("--until-drained", "--strict").wait(120), 0, self.daemon.log_tail())
        for name, (_, _, filled) in jobs.items():
            self.assertLessEqual({"a": filled, "b": False, "c": 1}.items(), json.loads(self.daemon.read(f"{name}.out")).items(), name)

    def test_every_queue_source_splits_arrays(self) -> None:
        address = "127.0.0.1:1"
        queues = {"mqtt": {"address": address, "topics": ["t"]}, "nats": {"address": address, "stream": "s"},
                  "redis": {"address": address, "key": "k"}, "kafka": {"brokers": [address], "topics": ["t"]}}
        for name, settings in queues.items():
            self.daemon.deploy(name, "edition = 4\n" + job_section("source", f"{name}_source", **settings) + job_section("sink", "stdout_sink"))
        definitions = [entry["definition"] for entry in json.loads(self.daemon.run("check", "--expand", "--json")[1])["expansion"]]
        self.assertEqual([found["event"] for found in definitions if found["type"] == "source"], [{"split_arrays": True}] * len(queues))


if __name__ == "__main__":
    main()
