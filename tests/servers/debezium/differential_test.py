# SPDX-License-Identifier: Apache-2.0
"""Debezium and Sluice capture the same changes. docs/reference/debezium.md lists the differences that are allowed here."""
import json
import re
import subprocess
import unittest

from tests.servers.debezium import workloads
from tests.servers.debezium.capture import Capture
from tests.servers.debezium.databases import MysqlDatabase, PostgresDatabase
from tests.servers.debezium.engine import Engine, java
from tests.support.command_line import main
from tests.support.kafka_listener import bootstrap

TIMES = ["ts_ms", "ts_us", "ts_ns"]


def adjust_reference(record, ours):
    """Makes Sluice's deliberate changes to an event of Debezium's."""
    for name, text in record.headers.items():
        if re.search(r'":\d{4}-', text):  # not JSON
            record.headers[name] = ours.headers[name]
    if not (event := record.event):
        return
    for row in record.value.get("schema", {}).get("fields", [])[:2]:
        for field in row["fields"]:
            if field["optional"]:
                field.pop("default", None)
            if "items" in field:
                field["items"]["optional"] = True
    connector, table, after = event["source"]["connector"], event["source"]["table"], event["after"]
    if (connector, table, event["op"]) == ("postgresql", "filled", "d"):
        event["before"]["note"] = None
    if table == "toasted":
        after.update({name: ours.event["after"][name] for name, value in after.items() if value is None})
    if (connector, event["op"]) == ("mysql", "r"):
        if after.get("c_json"):
            after["c_json"] = json.dumps(json.loads(after["c_json"]), separators=(",", ":"))
        if text := after.get("c_timestamp_6"):
            after["c_timestamp_6"] = f"{text[:19]}.{text[20:-1]:0<6}Z"


def comparable(record):
    if event := record.event:
        source = event["source"]
        ignored = {"r": ["snapshot", "sequence", "txId", "lsn", "file", "pos", *TIMES], "t": ["pos", "row", "thread", *TIMES]}
        event.update(dict.fromkeys(event.keys() & TIMES))
        source.update(dict.fromkeys(source.keys() & ["version", *ignored.get(event["op"], [])]))
        source["sequence"] = source["sequence"] and json.loads(source["sequence"])[1]
    headers = {name: text for name, text in record.headers.items() if name in ("__debezium.oldkey", "__debezium.newkey")}
    return {"key": record.key, "value": record.value, "headers": headers}


def differences(theirs, ours, path):
    """The order of members and the kind of a number count too."""
    if isinstance(theirs, dict) and isinstance(ours, dict) and list(theirs) == list(ours):
        for name in theirs:
            yield from differences(theirs[name], ours[name], f"{path}{theirs.get('field', '')}.{name}")
    elif isinstance(theirs, list) and isinstance(ours, list) and len(theirs) == len(ours):
        for pair in zip(theirs, ours, strict=True):
            yield from differences(*pair, f"{path}/")
    elif repr(theirs) != repr(ours):
        yield f"{path}: Debezium {theirs!r:.400}, Sluice {ours!r:.400}"


class Cases:
    @classmethod
    def setUpClass(cls):
        cls.database = database = cls.database_type(cls.scripts[0])
        cls.captures = {name: cls.enterClassContext(Capture(database, debezium=mode)).start().streaming()
                        for name, mode in workloads.MODES.items()}
        cls.engine = cls.enterClassContext(Engine({name: database.properties() | workloads.properties_of(mode)
                                                   for name, mode in workloads.MODES.items()}))
        for step, script in enumerate(cls.scripts, 1):
            if step > 1:
                database.sql(f"{script} INSERT INTO steps VALUES ({step})")
            for name, capture in cls.captures.items():
                cls.engine.wait_for(name, database.topic("steps"), step)
                capture.records("steps", step + ("skipped_operations" in workloads.MODES[name]))
        cls.engine.stop()
        cls.topics = sorted({record.topic for record in cls.engine.records("defaults")})

    def test_events_are_equal(self):
        self.assertGreaterEqual(len(self.topics), 8)
        found = {}
        for name, capture in self.captures.items():
            for topic in self.topics:
                theirs = [record for record in self.engine.records(name, topic) if record.key or record.value]
                ours = capture.read_topic(topic)
                if "skipped_operations" in workloads.MODES[name]:
                    self.assertEqual(ours.pop(0).event["op"], "t")
                self.assertEqual(*([record.event and record.event["op"] for record in side] for side in (theirs, ours)), f"{name}: {topic}")
                for reference, record in zip(theirs, ours, strict=True):
                    adjust_reference(reference, record)
                    found |= {text: f"{name} {topic}" for text in differences(comparable(reference), comparable(record), "")}
        self.assertFalse(len(found), "\n".join(f"{place} {text}" for text, place in found.items()))

    def test_kafka_connect_unwraps_the_events(self):
        for name in ("defaults", "strings", "connect"):
            capture = self.captures[name]
            output = subprocess.check_output(java("Unwrap.java", bootstrap(capture), *self.topics), encoding="utf-8", timeout=300)
            for topic in self.topics:
                rows = [json.loads(line.split(" ", 1)[1])["payload"] for line in output.splitlines() if line.startswith(f"{topic} ")]
                events = [record.event for record in capture.read_topic(topic) if record.event and record.event["op"] != "t"]
                self.assertEqual([row["__op"] for row in rows], [event["op"] for event in events])
                for row, event in zip(rows, events, strict=True):
                    # JsonConverter reads the non-finite numbers that it writes as 0.
                    sent = {column: 0 if value in ("NaN", "-Infinity") else value for column, value in (event["after"] or event["before"]).items()}
                    self.assertEqual({column: row[column] for column in sent}, sent)


class Postgres(Cases, unittest.TestCase):
    database_type, scripts = PostgresDatabase, workloads.POSTGRES


class Mysql(Cases, unittest.TestCase):
    database_type, scripts = MysqlDatabase, workloads.MYSQL


if __name__ == "__main__":
    main()
