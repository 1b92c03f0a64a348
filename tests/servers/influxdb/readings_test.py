# SPDX-License-Identifier: Apache-2.0
"""Sensor messages from Mosquitto into InfluxDB. InfluxDB's own queries judge them."""
import json
import os
import tempfile
import unittest
from pathlib import Path
from typing import Any

from tests.integration.jobs.events_test import Mosquitto
from tests.servers.influxdb.adapter import Server
from tests.servers.mirror_conformance.servers import shared
from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for


class Readings(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.daemon, self.name = self.enterContext(Daemon(BUILD)), "t" + os.urandom(6).hex()
        self.server = shared(Server)
        self.database = self.server.create_database(self.name)
        self.broker = Mosquitto(Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.addCleanup(self.broker.stop)
        self.broker.start()

    def deploy(self, name: str, edition: int = 4, **settings: Any) -> None:
        source = job_section("source", "mqtt_source", address=f"127.0.0.1:{self.broker.port}", topics=["tele/#"])
        self.daemon.deploy(name, f"edition = {edition}\n" + source + job_section("sink", "influxdb_sink", **self.database, **settings))

    def deliver(self, messages: list[Any], **points: int) -> None:
        for number, message in enumerate(messages):
            self.broker.publish(f"tele/{number}", json.dumps(message).encode())
        self.daemon.start()
        wait_for(lambda: all(self.daemon.delivered(f"{job}_sink") == count for job, count in points.items()), f"the points {points}")

    def query(self, statement: str) -> list[dict[str, Any]]:
        results = json.loads(self.server.influx("-database", self.name, "-format", "json", "-execute", statement))["results"]
        rows = [series.get("tags", {}) | dict(zip(series["columns"], row, strict=True))
                for result in results for series in result["series"] for row in series["values"]]
        return [{name: value for name, value in row.items() if name not in ("time", "topic", "sluice_partition") and value is not None} for row in rows]

    def conditions(self, job: str) -> list[str]:
        return [condition["code"] for condition in self.daemon.get(f"/api/v1/connectors/{job}_sink")["conditions"]]

    def test_nested_values_and_reserved_names_become_fields(self) -> None:
        self.deploy("plug")
        self.deliver([{"time": "09:00", "_field": 1, "ENERGY": {"Power": 12, "Phases": [230, None, {"on": True}], "None": {}}}, [1.5, 2.5]], plug=2)
        self.assertCountEqual(self.query("SELECT * FROM plug"), [
            {"time_": "09:00", "_field_": 1, "ENERGY_Power": 12, "ENERGY_Phases_0": 230, "ENERGY_Phases_2_on": True}, {"value_0": 1.5, "value_1": 2.5}])
        self.assertEqual(self.query("SELECT mean(ENERGY_Power) FROM plug"), [{"mean": 12}])
        self.assertEqual(self.conditions("plug"), [])

    def test_each_object_of_an_array_is_a_point(self) -> None:
        self.deploy("rooms", tags=["sensor"])
        self.deliver([[{"sensor": "a", "c": 1.5}, {"sensor": "b", "c": 2.5}, {"sensor": "a", "c": 3}], []], rooms=3)
        self.assertEqual(self.query("SELECT sum(c) FROM rooms WHERE topic = 'tele/0' GROUP BY sensor"),
                         [{"sensor": "a", "sum": 4.5}, {"sensor": "b", "sum": 2.5}])

    def test_a_listed_value_is_stored_once_under_its_listed_name(self) -> None:
        self.deploy("hosts", tags=["host.name", "host_rack"], integer_fields=["cpu.ticks", "cpu_idle"], time_field="cpu.at")
        self.deliver([{"host": {"name": "web", "rack": 7}, "cpu": {"ticks": 2**53 + 1, "idle": 3, "load": 1, "at": 1700000000}}], hosts=1)
        self.assertEqual(self.query("SELECT * FROM hosts WHERE time = 1700000000s"),
                         [{"host.name": "web", "host_rack": "7", "cpu.ticks": 2**53 + 1, "cpu_idle": 3, "cpu_load": 1}])
        self.assertEqual({row["fieldKey"]: row["fieldType"] for row in self.query("SHOW FIELD KEYS")},
                         {"cpu.ticks": "integer", "cpu_idle": "integer", "cpu_load": "float"})

    def test_two_values_with_one_name_are_a_dead_letter(self) -> None:
        self.deploy("clash")
        self.deliver([{"a_b": 1, "a": {"b": 2}}, {"a": {"b_c": 1}, "a_b": {"c": 2}}, {"time": 1, "time_": 2}, {"a": {"b": 3}, "a_b": {"c": 4}}], clash=1)
        wait_for(lambda: self.daemon.run("dlq", "list", "clash_sink", "--json")[1].count("two values would get the name") == 3, "three dead letters")
        self.assertEqual(self.query("SELECT * FROM clash"), [{"a_b": 3, "a_b_c": 4}])

    def test_a_type_conflict_names_its_cure(self) -> None:
        self.deploy("mixed")
        self.deploy("cured", transforms=[{"type": "cast", "fields": {"t": "number"}, "fallback": {"t": ""}}])
        self.deliver([{"a": 1, "t": 7.5}], mixed=1, cured=1)
        self.broker.publish("tele/1", b'{"a": 2, "t": "NULL"}')
        wait_for(lambda: "fallback" in self.daemon.run("dlq", "list", "mixed_sink", "--json")[1], "the hint")
        wait_for(lambda: self.daemon.delivered("cured_sink") == 2, "both points")
        self.assertCountEqual(self.query("SELECT * FROM cured"), [{"a": 1, "t": 7.5}, {"a": 2}])

    def test_edition_3_keeps_the_text_and_warns_unless_that_is_chosen(self) -> None:
        self.deploy("older", edition=3)
        self.deploy("chosen", edition=3, nested="json")
        self.deliver([{"ENERGY": {"Power": 12}}, [{"c": 1}]], older=2, chosen=2)
        for job in "older", "chosen":
            self.assertCountEqual(self.query(f"SELECT * FROM {job}"), [{"ENERGY": '{"Power":12}'}, {"value": '[{"c":1}]'}])
        wait_for(lambda: self.conditions("older") == ["influxdb.nested"], "the warning")
        self.assertEqual(self.conditions("chosen"), [])


if __name__ == "__main__":
    main()
