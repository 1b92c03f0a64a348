# SPDX-License-Identifier: Apache-2.0
"""What the SQL sinks notice in modelled Debezium events, and in those of mysql_cdc_source. No case needs Debezium itself."""
import json
import re
import unittest

from tests.integration.formats.registry_test import MockRegistry, binary, frame
from tests.servers.debezium_sinks.databases import MysqlDatabase, PostgresDatabase, empty_targets
from tests.servers.debezium_sinks.sinks_test import CONNECT, TOPIC, dead_letters, produce, rows_or_none, sink_file, wait_for_status
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.mysql_server import MysqlServer
from tests.support.quiet_server import QuietServer
from tests.support.waiting import wait_for

CAPTURE = {"connector": "capture", "origin": "o", "id": "1", "name": "t", "phase": "streaming"}
SCALED = 'confluent.type.Decimal a = 2 [(confluent.field_meta) = { params: [{ key: "scale", value: "%d" }] }]'


def record(payload, key=None, **headers):
    return {"key": key and json.dumps(key), "payload": json.dumps(payload),
            "headers": [{"name": f"sluice.{name}", "value": value} for name, value in headers.items()]}


def event(row, op="c", db="shop", **headers):
    """An event of a table without a key, whose columns are integers."""
    after = {"type": "struct", "field": "after", "optional": True, "fields": [{"type": "int32", "field": name} for name in row or {}]}
    return record({"schema": {"type": "struct", "fields": [after]}, "payload": {"op": op, "after": row, "source": {"db": db, "table": "t"}}}, **headers)


def converted(value, connector="postgresql", number=1):
    """As the format avro leaves an event with connect_types."""
    return record({"op": "c", "after": {"id": number, "v": value}, "source": {"connector": connector, "table": "t"}}, {"id": number},
                  values="postgres_text")


def schemaless(row, **headers):
    """As JsonConverter without schemas writes an event, and as the format avro leaves one."""
    return record({"op": "c", "before": None, "after": row, "source": {"version": "3", "table": "t"}}, {"id": row["id"]}, **headers)


def avro_event(column, number):
    """The schema and payload of an insert whose column `a` is null. Each number has another `source` block, as after an upgrade."""
    def struct(name, **fields):
        return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}

    source = struct("Source", version="string", table="string", **{f"new{number}": "null"})
    schema = struct("Envelope", before=["null", struct("Value", id="int", a=["null", column])], after=["null", "Value"], source=source, op="string")
    return json.dumps(schema), b"\0\2" + bytes([2 * number]) + b"\0" + b"\x023\x02t\x02c"


def protobuf_event(column, number):
    """Like avro_event."""
    schema = (f'syntax = "proto3"; import "confluent/meta.proto"; import "confluent/type/decimal.proto"; message Envelope {{ '
              f"Value before = 1; Value after = 2; Source source = 3; string op = 4; message Value {{ int32 id = 1; {column}; }} "
              f"message Source {{ string version = 1; string table = 2; string new{number} = 3; }} }}")
    return schema, b"\0\x12\x02\x08" + bytes([number]) + b"\x1a\x06\x0a\x013\x12\x01t\x22\x01c"


def positioned(commit, fork=0, route=""):
    return event({"n": commit}, position=f"g-{fork}{route} {commit} 0", capture=json.dumps(CAPTURE | {"fork": fork}))


class Job(unittest.TestCase):
    def start(self, target, top=CONNECT):
        self.target = target
        self.daemon = self.enterContext(Daemon(BUILD, {target.name: sink_file(target, top)})).start()

    def deliver(self, *records):
        produce(self.daemon, "db/changes", records)
        [end] = [topic["partitions"][0]["next_offset"] for topic in self.daemon.get("topics")["topics"] if topic["name"] == "db/changes"]
        wait_for(lambda: [part["committed_next"] for part in self.daemon.status(self.target.name)["partitions"]] == [end],
                 "the events", interval=0.1)

    def restart(self):
        self.daemon.kill()
        self.daemon.start()

    def acknowledge(self, code):
        hint = wait_for(lambda: self.hints().get(code), code, interval=0.1)
        self.assertNotIn("DELETE", hint)
        self.daemon.command(*re.search("`sluice (connector acknowledge .*?)`", hint)[1].split())
        self.assertNotIn(code, self.hints())

    def hints(self):
        return {found["code"]: found["hint"] for found in self.daemon.status(self.target.name)["conditions"] if found["code"].startswith("mirror.")}


class Tables(Job):
    def test_a_migration_during_a_restart_is_shown_until_it_is_accepted(self):
        for target in empty_targets():
            self.start(target)
            self.deliver(event({"a": 1}))
            self.restart()
            self.deliver(event({"b": 1}))
            self.restart()
            self.acknowledge("mirror.columns_changed")
            self.restart()
            self.deliver(event({"b": 2}))
            self.assertEqual(self.hints(), {})
            self.deliver(event({"c": 1}))
            self.assertIn("mirror.columns_changed", self.hints())

    def test_the_stored_warnings_of_a_release_last_until_they_are_acknowledged(self):
        released = '{"database":"shop","columns":"","columns_changed":true,"lost_in_failover":true}'
        for target in empty_targets():
            self.start(target)
            self.deliver(event({"a": 1}))
            target.sql(f"UPDATE sluice_tables SET state = '{released}' WHERE connector LIKE '%/debezium'")
            for code in ("mirror.columns_changed", "mirror.incomplete"):
                self.restart()
                self.acknowledge(code)
            self.restart()
            self.deliver(event({"a": 2}))
            self.assertEqual(self.hints(), {})
            self.assertNotIn("mark/", str(target.sql("SELECT target FROM sluice_tables")))

    def test_a_key_change_keeps_an_unchanged_toast_value(self):
        def change(op, key, value, header):
            payload = {"op": op, "after": value and {"id": key, "v": value}, "source": {"table": "t", "lsn": 7}}
            return record(payload, {"id": key}) | {"headers": [{"name": header, "value": "{}"}]}

        for database in (PostgresDatabase, MysqlDatabase):
            self.start(database("CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'long')"), "")
            self.deliver(change("d", 1, None, "__debezium.newkey"), change("c", 2, "__debezium_unavailable_value", "__debezium.oldkey"))
            self.assertEqual(self.target.rows("t"), [{"id": 2, "v": "long"}])

    def test_changed_columns_are_shown_without_a_connect_schema(self):
        avro = {"values": "postgres_text"}
        for same, changed in (
                ([schemaless({"id": 1, "a": 1}, **avro), schemaless({"id": 2, "a": None}, **avro)], schemaless({"id": 3, "b": 1}, **avro)),
                ([schemaless({"id": 1, "a": 1})], schemaless({"id": 3}))):
            self.start(PostgresDatabase("CREATE TABLE t (id int PRIMARY KEY, a int, b int)"), "")
            self.deliver(*same)
            self.assertNotIn("mirror.columns_changed", self.hints())
            self.restart()
            self.deliver(changed)
            self.assertIn("mirror.columns_changed", self.hints())
            self.daemon.kill()

    def test_changed_columns_are_shown_in_avro_and_protobuf_with_default_settings(self):
        registry = QuietServer(MockRegistry)
        self.addCleanup(registry.stop)
        registry.server.requests = []
        uuid = {"type": "string", "connect.name": "io.debezium.data.Uuid"}
        for kind, make, same, changed in (
                ("avro", avro_event, ["string", {"type": "string", "connect.default": "x"}], uuid),
                ("avro", avro_event, ["int"], "long"),
                ("protobuf", protobuf_event, ["int32 a = 2"], "int32 b = 2"),
                ("protobuf", protobuf_event, ["int32 a = 2"], "int64 a = 2"),
                ("protobuf", protobuf_event, [SCALED % 3], SCALED % 2)):
            with self.subTest(changed):
                registry.server.routes, events = {}, []
                for number, column in enumerate([*same, same[0], changed], 1):
                    schema, payload = make(column, number)
                    registry.server.routes[f"/schemas/ids/{number}"] = {"schema": schema, "schemaType": kind.upper()}
                    events.append(binary(frame(number) + payload, json.dumps({"id": number}).encode()))
                self.start(PostgresDatabase("CREATE TABLE t (id int PRIMARY KEY, a text)"),
                           f'input_format = {{ type = "{kind}", registry = "{registry.url.removesuffix("/records")}" }}')
                self.deliver(*events[:-1])
                self.assertNotIn("mirror.columns_changed", self.hints())
                self.restart()
                self.deliver(events[-1])
                self.assertIn("mirror.columns_changed", self.hints())
                self.assertEqual(len(self.target.rows("t")), len(events))
                self.daemon.kill()

    def test_a_protobuf_integer_that_may_be_a_time_is_shown(self):
        registry = QuietServer(MockRegistry)
        self.addCleanup(registry.stop)
        registry.server.requests = []
        reads = f'input_format = {{ type = "protobuf", connect_types = true, registry = "{registry.url.removesuffix("/records")}" }}'

        def hint_for(columns, top=""):
            schema, payload = protobuf_event(columns, 1)
            schema = schema.replace("message Envelope", 'import "google/protobuf/timestamp.proto"; message Envelope')
            registry.server.routes = {"/schemas/ids/1": {"schema": schema, "schemaType": "PROTOBUF"}}
            self.start(PostgresDatabase("CREATE TABLE t (id int PRIMARY KEY, a text, b text)"), f"{reads}\n{top}")
            self.deliver(binary(frame(1) + payload, b'{"id":1}'))
            hint = self.hints().get("mirror.encoded_values")
            self.assertEqual(len(self.target.rows("t")), 1)
            self.daemon.kill()
            return hint

        self.assertIsNone(hint_for("int32 a = 2"))
        self.assertIsNone(hint_for("int64 a = 2; google.protobuf.Timestamp b = 3"))
        [step] = re.findall(r"{.*}", hint_for("int64 a = 2"))
        self.assertIsNone(hint_for("int64 a = 2", f"transforms = [{step}]"))

    def test_a_user_without_the_sinks_tables_is_warned(self):
        target = MysqlDatabase("CREATE TABLE t (a int)")
        self.start(target)
        self.deliver(event({"a": 1}))
        self.assertEqual(self.hints(), {})
        self.daemon.kill()
        login = target.login() | {"username": target.name}
        target.sql(f"CREATE USER {target.name} IDENTIFIED BY '{login['password']}'; GRANT ALL ON t TO {target.name};"
                   f"GRANT ALL ON sluice_offsets TO {target.name}; DELETE FROM sluice_offsets")
        target.login = lambda: login
        self.start(target)
        self.deliver(event({"a": 2}))
        self.assertIn("Grant CREATE", self.hints()["mirror.untracked"])
        self.deliver(event({"a": 3}), event({"A": 4}))
        self.acknowledge("mirror.columns_changed")

    def test_a_second_database_after_a_restart_stops_the_sink(self):
        for target in empty_targets():
            self.start(target)
            self.deliver(event({"a": 1}))
            self.restart()
            produce(self.daemon, "db/changes", [event({"a": 2}, db="other")])
            wait_for_status(self.daemon, target, "overwrite each other")
            self.assertEqual(target.rows("t"), [{"a": 1}])
            target.sql("ALTER TABLE t RENAME TO old")
            self.restart()
            self.deliver(event({"a": 3}, db="other"))
            self.assertEqual(target.rows("t"), [{"a": 2}, {"a": 3}])


class SchemaSetting(Job):
    @staticmethod
    def change(table, key, snapshot="false"):
        source = {"version": "3", "db": "shop", "schema": "public", "table": table, "snapshot": snapshot}
        return record({"op": "c" if snapshot == "false" else "r", "before": None, "after": {"id": key}, "source": source}, {"id": key})

    def move_to(self, schema, script="SELECT"):
        self.daemon.kill()
        self.target.sql(script)
        self.daemon.deploy(self.target.name, sink_file(self.target, "", schema=schema))
        self.daemon.start()
        self.deliver(self.change(f"first_in_{schema}", 1, "last"))

    def marked(self):
        conditions = self.daemon.status(self.target.name)["conditions"]
        return sorted(found["subject"] for found in conditions if found["code"] == "mirror.incomplete" and "first_in" not in found["subject"])

    def test_tables_are_shown_until_a_snapshot_has_filled_them(self):
        self.start(PostgresDatabase("CREATE SCHEMA b"), "")
        self.deliver(*(self.change(table, 1, "first") for table in ("busy", "moved", "quiet", "single", "split")))
        self.move_to("b", "ALTER TABLE moved SET SCHEMA b")
        self.deliver(self.change("busy", 2), self.change("split", 2, "true"), self.change("split", 3, "last_in_data_collection"))
        self.assertEqual(self.marked(), [f"public.{table} in b.{table}" for table in ("busy", "quiet", "single", "split")])
        self.deliver(self.change("quiet", 1, "first"), self.change("single", 1, "last_in_data_collection"))
        self.restart()
        self.deliver(self.change("quiet", 2, "true"), self.change("quiet", 3, "last"))
        self.assertEqual(self.marked(), ["public.busy in b.busy", "public.split in b.split"])
        self.acknowledge("mirror.incomplete")
        self.restart()
        self.deliver(self.change("busy", 3))
        self.assertEqual(self.marked(), [])

    def test_a_table_that_has_missed_changes_is_shown_when_the_sink_returns_to_it(self):
        self.start(PostgresDatabase("CREATE SCHEMA b"), "")
        self.deliver(self.change("t", 1))
        self.move_to("b")
        self.move_to("public", "DROP SCHEMA b CASCADE")
        self.deliver(self.change("t", 1, "last"))
        self.assertEqual(self.marked(), ["public.t in public.t"])


class Failovers(Job):
    def numbers(self):
        return [row["n"] for row in self.target.rows("t")]

    def test_repeats_are_dropped_across_a_failover(self):
        for target, route in zip(empty_targets(), ("", "@shop.a-1/0"), strict=True):
            self.start(target)
            self.deliver(*(positioned(commit, fork, route) for commit, fork in ((2, 0), (4, 0), (2, 5), (4, 5), (6, 5), (4, 0), (6, 7), (8, 7))))
            self.assertEqual((self.numbers(), self.hints()), ([2, 4, 6, 8], {}))

    def test_lost_commits_are_shown_until_a_truncate_event(self):
        for target in empty_targets():
            self.start(target)
            self.deliver(positioned(2), positioned(8), positioned(6, fork=5))
            self.assertEqual(self.numbers(), [2, 6, 8])
            self.restart()
            wait_for(lambda: "mirror.incomplete" in self.hints(), "the error", interval=0.1)
            self.deliver(event(None, "t"), positioned(10, fork=5))
            self.assertEqual((self.numbers(), self.hints()), ([10], {}))

    def test_mysql_source_reports_another_server(self):
        server = MysqlServer.launch(self.addCleanup, "mariadb")
        server.sql("CREATE DATABASE shop; CREATE TABLE shop.t (id int PRIMARY KEY)")
        source = connector_file("capture", "mysql_cdc_source", TOPIC, **server.login("shop"), envelope="debezium", topic_prefix="shop",
                                idle_interval="1h")
        daemon = self.enterContext(Daemon(BUILD, {"capture": source})).start()
        wait_for(lambda: [table["state"] for table in daemon.status("capture").get("tables", [])] == ["streaming"], "the snapshot", interval=0.1)
        daemon.kill()
        server.sql("SET GLOBAL server_id = 4242")
        daemon.start()
        wait_for(lambda: "debezium.failover" in json.dumps(daemon.status("capture")), "the warning", interval=0.1)


class Values(Job):
    def test_postgres_waits_for_a_column_that_would_round(self):
        target = PostgresDatabase("CREATE DOMAIN price AS numeric(9,2); CREATE DOMAIN fee AS price; CREATE TABLE t (id int PRIMARY KEY, v text)")
        self.start(target, "")
        for number, (kind, exact, rounded) in enumerate([
                ("real", 16777216, 16777217), ("real", 1.100000023841858, 0.123456789), ("float8", 0.1, 2**53 + 1), ("numeric(9,-2)", 1200, 1234),
                ("fee", 1.25, 1.255), ("real[]", [0.1], [0.1, 16777217]), ("money", 1.25, 1.255), ("time(0)", "01:00:00.000", "01:00:00.500")]):
            with self.subTest(kind):
                target.sql(f"TRUNCATE t; ALTER TABLE t DROP v, ADD v {kind}")
                self.restart()
                self.deliver(converted(exact, number=number))
                produce(self.daemon, "db/changes", [converted(rounded, number=number)])
                wait_for_status(self.daemon, target, "would round")
                target.sql("ALTER TABLE t DROP v, ADD v text")
                self.restart()
                self.deliver(converted("last", number=number))

    def test_mysql_rejects_a_value_that_it_would_round(self):
        for kind, exact, rounded in (("float", 16777216, 16777217), ("decimal(9,2)", 1.25, 1.255), ("date", "2024-03-01", "2024-03-01T12:00:00"),
                                     ("datetime", "2024-03-01T12:00:00.000", "2024-03-01T12:00:00.500")):
            target = MysqlDatabase(f"CREATE TABLE t (id int PRIMARY KEY, v {kind})")
            self.start(target, "")
            self.deliver(converted(exact), converted(rounded, number=2))
            self.assertEqual(([row["id"] for row in target.rows("t")], len(dead_letters(self.daemon, target.name))), ([1], 1), kind)
            self.daemon.kill()

    def test_rounding_is_checked_without_an_input_format(self):
        exact, rounded = schemaless({"id": 1, "v": 1.25}), schemaless({"id": 2, "v": 1.255})
        target = MysqlDatabase("CREATE TABLE t (id int PRIMARY KEY, v decimal(9,2))")
        self.start(target, "")
        self.deliver(exact, rounded)
        self.assertEqual(([row["id"] for row in target.rows("t")], len(dead_letters(self.daemon, target.name))), ([1], 1))
        target = PostgresDatabase("CREATE TABLE t (id int PRIMARY KEY, v numeric(9,2))")
        self.start(target, "")
        self.deliver(exact)
        produce(self.daemon, "db/changes", [rounded])
        wait_for_status(self.daemon, target, "would round")

    def test_reserved_names_and_bytes_for_a_text_column(self):
        def change(op, row):
            fields = [{"type": kind, "field": name} for name, kind in (("xmin", "int32"), ("db_row_id", "int32"), ("v", "bytes"))]
            schema = {"type": "struct", "fields": [{"type": "struct", "field": side, "optional": True, "fields": fields} for side in ("before", "after")]}
            payload = {"op": op, "before" if op == "d" else "after": row, "source": {"db": "shop", "table": "t"}}
            return record({"schema": schema, "payload": payload}, {"xmin": row["xmin"], "db_row_id": row["db_row_id"]})

        for target, names in zip(empty_targets(), (("xmin_", "db_row_id", "v"), ("xmin", "db_row_id_", "v")), strict=True):
            first, second = {"xmin": 1, "db_row_id": 2, "v": "w6k="}, {"xmin": 3, "db_row_id": 4, "v": "w6k="}
            self.start(target)
            self.deliver(change("c", first), change("c", second), change("u", second | {"v": "AP8="}), change("d", first))
            self.assertEqual(target.rows("t"), [dict(zip(names, (3, 4, b"\0\xff"), strict=True))])
            target.sql("DELETE FROM t; ALTER TABLE t DROP v; ALTER TABLE t ADD v text")
            self.restart()
            self.deliver(change("c", first), change("c", second | {"v": "/w=="}))
            self.assertEqual(([row["v"] for row in target.rows("t")], len(dead_letters(self.daemon, target.name))), (["é"], 1))
            self.daemon.kill()

    def test_a_blob_of_sqlite_is_text_in_a_text_column(self):
        for target in empty_targets():
            target.sql("CREATE TABLE t (v text)")
            self.target = target
            self.daemon = self.enterContext(Daemon(BUILD, {target.name: sink_file(target, "", mode="insert", table="t", native_types=True)})).start()
            self.deliver(*(record({"v": value}, schema="struct<v: binary>") for value in (r"\xc3a9", r"\xff")))
            self.assertEqual((target.rows("t"), len(dead_letters(self.daemon, target.name))), ([{"v": "é"}], 1))
            self.daemon.kill()

    def test_plain_rows_with_a_reserved_key(self):
        for target, key in zip(empty_targets(), ("xmin", "db_row_id"), strict=True):
            self.target = target
            self.daemon = self.enterContext(Daemon(BUILD, {target.name: sink_file(target, "", mode="upsert", table="t", key_columns=[key])})).start()
            self.deliver(record({key: 1, "v": "a"}), record({key: 1, "v": "b"}), record({key: 2, "v": "c"}), {"key": json.dumps({key: 2}), "payload": None})
            self.assertEqual(target.rows("t"), [{f"{key}_": 1, "v": "b"}])
            self.daemon.kill()

    def test_only_the_zero_date_of_mysql_is_minus_infinity(self):
        target = PostgresDatabase("CREATE TABLE t (id int PRIMARY KEY, v date)")
        self.start(target, "")
        self.deliver(converted("0000-00-00", "mysql"), converted("0000-00-00", "sqlserver", 2))
        self.assertEqual((target.sql("TABLE t"), len(dead_letters(self.daemon, target.name))), ("1|-infinity", 1))


class MysqlSource(Job):
    def test_the_source_database_is_not_written(self):
        origin = MysqlDatabase("CREATE TABLE t (n int); INSERT INTO t VALUES (1)")
        files = {origin.name: sink_file(origin, topics='topic_pattern = "shop.*"'),
                 "capture": connector_file("capture", origin.plugin, TOPIC, **origin.login(), tables=["t"], envelope="debezium", topic_prefix="shop")}
        wait_for_status(self.enterContext(Daemon(BUILD, files)).start(), origin, "refusing to write")
        self.assertEqual(origin.rows("t"), [{"n": 1}])

    def test_a_reload_into_mysql_keeps_its_connection(self):
        rows = 300
        origin = PostgresDatabase(f"CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, {rows})")
        target = MysqlDatabase("DO 0")
        files = {target.name: sink_file(target, "batching.max_records = 2", 'topic = "public.t"'),
                 "capture": connector_file("capture", origin.plugin, TOPIC, **origin.settings())}
        daemon = self.enterContext(Daemon(BUILD, files)).start()
        wait_for(lambda: len(rows_or_none(target, "t") or []) == rows, "the rows", interval=0.2)

        def connections():
            return int(re.search(r"\d+", str(target.sql("SHOW GLOBAL STATUS LIKE 'Connections'")))[0])

        before = connections()
        daemon.cli("connector", "snapshot", "capture", "t")
        wait_for(lambda: daemon.delivered(target.name) >= 2 * rows + 3, "the reload", 120, 0.2)
        self.assertLess(connections() - before, 20)


if __name__ == "__main__":
    main()
