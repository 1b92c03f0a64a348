# SPDX-License-Identifier: Apache-2.0
"""What edition 4 changes about placeholders, nulls and arrays."""
import json
import unittest
from typing import Any

from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon

URL = "http://127.0.0.1:1"
KAFKA: dict[str, Any] = {"brokers": ["127.0.0.1:1"], "topics": ["t"]}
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

    def previewed(self, job: str, message: str) -> dict[str, list[Any]]:
        """Returns the payloads that each sink gets."""
        code, out, err = self.daemon.run("preview", job, "--input", "-", "--json", stdin=message)
        self.assertEqual(code, 0, out + err)
        payloads: dict[str, list[Any]] = {}
        for each in json.loads(out)["sinks"]:
            payloads.setdefault(each["sink"], []).extend(json.loads(record["payload"]) for record in each["outputs"])
        return payloads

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

    def test_a_cast_that_passes_converts_what_it_can(self) -> None:
        step = {"type": "cast", "fields": {"a": "integer", "b": "integer"}, "on_error": "pass"}
        for edition, own, converted in (4, step, 2), (4, step | {"partial": False}, "2"), (3, step, "2"):
            self.daemon.deploy("rows", f"edition = {edition}\n" + self.source + job_section("sink", "stdout_sink", transforms=[own]))
            self.assertEqual(self.previewed("rows", '{"a":"x","b":"2"}'), {"rows_sink": [{"a": "x", "b": converted}]})

    def test_no_part_of_an_array_replaces_another(self) -> None:
        documents, table = {"url": "mongodb://127.0.0.1:1", "database": "d", "mode": "upsert"}, {"path": "out.db", "mode": "upsert"}
        set_key = [{"type": "set_key", "field": "n"}]
        sinks: dict[str, tuple[int, str, dict[str, Any]]] = {
            "key": (1, "elasticsearch_sink", {"url": URL, "id": "{key}"}),
            "position": (1, "elasticsearch_sink", {"url": URL, "id": "{field.topic}-{header.kafka.offset}"}),
            "document": (1, "mongodb_sink", documents),
            "origin": (1, "sqlite_sink", table | {"key_columns": ["message_key"]}),
            "value": (1, "redis_sink", {"address": "127.0.0.1:1", "mode": "key_value"}),
            "field": (2, "elasticsearch_sink", {"url": URL, "id": "{key}-{field.n}"}),
            "new_key": (2, "mongodb_sink", documents | {"transforms": set_key}),
            "chosen": (2, "mongodb_sink", documents | {"event": {"split_arrays": True}}),
            "column": (2, "sqlite_sink", table | {"key_columns": ["message_key", "n"]})}
        ends = "".join(job_section(f"sinks.{name}", plugin, **settings) for name, (_, plugin, settings) in sinks.items())
        for steps in [], [{"type": "filter", "keep": {"field": "$key", "exists": True}}]:
            self.daemon.deploy("queue", "edition = 4\n" + job_section("source", "kafka_source", **KAFKA, transforms=steps) + ends)
            self.assertEqual({sink: len(events) for sink, events in self.previewed("queue", '[{"n":1},{"n":2}]').items()},
                             {f"queue_{name}": count for name, (count, _, _) in sinks.items()})

    def test_a_preview_blames_no_step_for_a_queues_malformed_message(self) -> None:
        self.daemon.deploy("queue", "edition = 4\n" + job_section("source", "kafka_source", **KAFKA) + job_section("sink", "stdout_sink"))
        self.assertIn('queue_sink gets: {"a":\n', self.daemon.cli("preview", "queue", "--input", "-", stdin='{"a":'))

    def test_every_queue_source_splits_arrays(self) -> None:
        address = "127.0.0.1:1"
        queues = {"mqtt": {"address": address, "topics": ["t"]}, "nats": {"address": address, "stream": "s"},
                  "redis": {"address": address, "key": "k"}, "kafka": {"brokers": [address], "topics": ["t"]},
                  "amqp": {"address": address, "queue": "q"}}
        for name, settings in queues.items():
            self.daemon.deploy(name, "edition = 4\n" + job_section("source", f"{name}_source", **settings) + job_section("sink", "stdout_sink"))
        definitions = [entry["definition"] for entry in json.loads(self.daemon.run("check", "--expand", "--json")[1])["expansion"]]
        self.assertEqual([found["event"] for found in definitions if found["type"] == "source"], [{"split_arrays": True}] * len(queues))


if __name__ == "__main__":
    main()
