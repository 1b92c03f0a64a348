# SPDX-License-Identifier: Apache-2.0
"""Whole jobs on a Connect worker and on Sluice, posted from a second network namespace. The JDBC sink is Debezium's, version 3.5.0."""
import json
import unittest

from tests.servers.connect.remote_client import remote_client
from tests.servers.connect.rig import JDBC_SINK, JSON, STRING, Connect, Sluice
from tests.servers.debezium.databases import MysqlDatabase, PostgresDatabase
from tests.support.command_line import BUILD, main
from tests.support.waiting import wait_for

PEOPLE = "CREATE TABLE t (id int PRIMARY KEY, name varchar(20)); INSERT INTO t VALUES (1, 'a'), (2, 'b')"
MIGRATION = "ALTER TABLE t ADD n int NOT NULL DEFAULT 7, ADD tag varchar(9) NOT NULL DEFAULT 'new', ADD day date NOT NULL DEFAULT '2024-02-03'"
COLUMNS = "SELECT table_name, column_name, data_type FROM information_schema.columns WHERE table_schema = 'public' ORDER BY ordinal_position"


def jdbc_sink(target, topic):
    env = target.server.env
    return {"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", "topics": topic, "collection.name.format": "t",
            "connection.url": f"jdbc:postgresql://127.0.0.1:{env['PGPORT']}/{target.name}", "connection.username": "postgres",
            "connection.password": env["PGPASSWORD"], "insert.mode": "upsert", "primary.key.mode": "record_key", "delete.enabled": "true",
            "schema.evolution": "basic"}


class BesideConnect(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.sluice = cls.enterClassContext(Sluice(BUILD, client=remote_client()))
        cls.connect = cls.enterClassContext(Connect({"plugin.path": JDBC_SINK}, client=remote_client()))

    def run_connector(self, stack, name, config):
        stack.run(name, config)
        self.addCleanup(stack.delete, name)

    def assert_no_warnings(self):
        for name in self.sluice.keys:
            self.assertEqual([each for each in self.sluice.status(name)["conditions"] if each["severity"] != "info"], [])

    def compare(self, job):
        """Returns the result that `job` has on both stacks."""
        ours = job(self.sluice)
        self.assertEqual(ours, job(self.connect))
        self.assert_no_warnings()
        return ours

    def replicate(self, stack, source, schema, migration):
        def rows_with(ids):
            def arrived():
                stack.is_running(sink)
                return target.sql(COLUMNS) and target.sql("SELECT id FROM t ORDER BY id").split() == ids

            wait_for(arrived, f"the rows {ids}", seconds=300, interval=0.3)
            return target.sql("SELECT * FROM t ORDER BY id").splitlines()

        target, topic, sink = PostgresDatabase("SELECT 1"), f"{source.name}.{schema}.t", f"{source.name}-sink"
        self.run_connector(stack, source.name, source.properties() | {"topic.prefix": source.name})
        stack.records(topic, 2)
        self.run_connector(stack, sink, jdbc_sink(target, topic))
        found = {"snapshot": rows_with(["1", "2"])}
        source.sql(f"{migration}; DELETE FROM t WHERE id = 2")
        found["migrated"] = rows_with(["1", "3"])
        stack.stop(sink)
        target.sql("TRUNCATE t")
        stack.call("DELETE", f"/connectors/{sink}/offsets")
        stack.call("PUT", f"/connectors/{sink}/resume")
        found["refilled"] = rows_with(["1", "3"])
        events = [record.value and record.json()[1]["payload"]["op"] for record in stack.records(topic, 5)]
        return found | {"columns": target.sql(COLUMNS).splitlines(), "events": events}

    def test_a_replica_of_mysql_follows_a_migration_and_a_reset(self):
        def job(stack):
            source = MysqlDatabase(PEOPLE)
            return self.replicate(stack, source, source.name, f"{MIGRATION}; INSERT INTO t (id) VALUES (3)")

        self.assertEqual(self.compare(job)["migrated"], ["1|a|7|new|2024-02-03", "3||7|new|2024-02-03"])

    def test_a_replica_of_postgres_follows_a_rewrite_and_a_reset(self):
        migration = """ALTER TABLE t ADD n int NOT NULL DEFAULT 7, ADD took interval, ADD opens timetz, ADD page xml, ALTER id TYPE bigint;
                       INSERT INTO t (id, took, opens, page) VALUES (3, '02:03:04', '09:30+00', '<a/>')"""
        found = self.compare(lambda stack: self.replicate(stack, PostgresDatabase(PEOPLE), "public", migration))
        self.assertEqual(found["events"], ["r", "r", "c", "d", None])

    def test_old_rows_get_the_default_of_a_nullable_column(self):
        migration = "ALTER TABLE t ADD n int DEFAULT 7; INSERT INTO t (id, n) VALUES (3, NULL)"
        found = self.compare(lambda stack: self.replicate(stack, PostgresDatabase(PEOPLE), "public", migration))
        self.assertEqual(found["migrated"], ["1|a|7", "3||7"])
        wait_for(lambda: any("NULL was replaced" in str(self.sluice.status(name)) for name in self.sluice.keys), "the notice")

    def test_tables_that_are_created_while_a_filtered_source_is_stopped(self):
        """Debezium loses the rows from before a table was published. Sluice cannot tell whether a table has any, so it reads each once."""
        tables = "t_plain", "t_published_late", "t_published"

        def job(stack):
            def events(table):
                found = [record.json()[1]["payload"] for record in stack.read(f"{name}.public.{table}")]
                found = [f"{event['op']}{event['after']['id']}" for event in found]
                return "c9" in found and found

            source = PostgresDatabase(PEOPLE)
            name = source.name
            self.run_connector(stack, name, source.properties() | {
                "topic.prefix": name, "publication.name": "own", "publication.autocreate.mode": "filtered", "table.include.list": "public.t.*"})
            stack.records(f"{name}.public.t", 2)
            source.sql("INSERT INTO t VALUES (3)")
            stack.records(f"{name}.public.t", 3)
            wait_for(lambda: "lsn_proc" in str(stack.call("GET", f"/connectors/{name}/offsets")), "the offset", interval=0.3)
            stack.stop(name)
            source.sql("CREATE TABLE t_plain (id int PRIMARY KEY); CREATE TABLE t_published (id int PRIMARY KEY);"
                       "ALTER PUBLICATION own ADD TABLE t_published; INSERT INTO t_plain VALUES (1); INSERT INTO t_published VALUES (1);"
                       "ALTER TABLE t_published ADD n int; INSERT INTO t_published VALUES (2)")
            source.sql("BEGIN; CREATE TABLE t_published_late (id int PRIMARY KEY); INSERT INTO t_published_late VALUES (1);"
                       "ALTER PUBLICATION own ADD TABLE t_published_late; INSERT INTO t_published_late VALUES (2); COMMIT")
            stack.call("PUT", f"/connectors/{name}/resume")
            wait_for(lambda: "t_plain" in source.sql("SELECT tablename FROM pg_publication_tables WHERE pubname = 'own'"), "the publication", 300, 0.1)
            for table in tables:
                if stack is self.sluice:  # An unfinished snapshot could read the next row too.
                    stack.daemon.wait_for_log(f'"{table}" is complete')
                source.sql(f"INSERT INTO {table} VALUES (9)")
            return [wait_for(lambda table=table: events(table), "the last row", 300, 0.5) for table in tables]

        self.assertEqual(job(self.sluice), [["r1", "c9"], ["c2", "r1", "r2", "c9"], ["c1", "c2", "r1", "r2", "c9"]])
        self.assertEqual(job(self.connect), [["c9"], ["c2", "c9"], ["c1", "c2", "c9"]])
        self.assert_no_warnings()

    def test_an_outbox_sends_each_message_once_and_gets_no_topic(self):
        def job(stack):
            source = PostgresDatabase("CREATE TABLE o (id int PRIMARY KEY, aggregatetype text, aggregateid text, payload text);"
                                      "INSERT INTO o VALUES (1, 'pay', '1', 'one')")
            self.run_connector(stack, "outbox", source.properties() | {
                "topic.prefix": "box", "value.converter": STRING, "database.whitelist": "ignored", "transforms": "o",
                "transforms.o.type": "io.debezium.transforms.outbox.EventRouter", "transforms.o.no.such.option": "1"})
            stack.records("outbox.event.pay", 1)
            source.sql("ALTER TABLE o ALTER id TYPE bigint; INSERT INTO o VALUES (2, 'pay', '1', 'two')")
            return [record.value for record in stack.records("outbox.event.pay", 2)], "box.public.o" in stack.topics()

        self.assertEqual(self.compare(job), ([b"one", b"two"], False))

    def test_a_binary_outbox_has_heartbeats_in_json(self):
        def job(stack):
            source = PostgresDatabase("CREATE TABLE o (id int PRIMARY KEY, aggregatetype text, aggregateid text, payload bytea);"
                                      r"INSERT INTO o VALUES (1, 'raw', '1', '\x00ff')")
            self.run_connector(stack, "binary", source.properties() | {
                "topic.prefix": "binary", "heartbeat.interval.ms": "500", "value.converter": "io.debezium.converters.BinaryDataConverter",
                "value.converter.delegate.converter.type": JSON, "value.converter.delegate.converter.type.schemas.enable": "false",
                "transforms": "o", "transforms.o.type": "io.debezium.transforms.outbox.EventRouter"})
            heartbeat = wait_for(lambda: stack.kcat("-C", "-t", "__debezium-heartbeat.binary", "-c", "1"), "a heartbeat", 300, 0.5,
                                 tolerate=(AssertionError,))
            return stack.records("outbox.event.raw", 1)[0].value, list(json.loads(heartbeat))

        self.assertEqual(self.compare(job), (b"\0\xff", ["ts_ms"]))

    def test_a_named_topic_gets_the_failed_records(self):
        java = {f"__connect.errors.{name}" for name in ("class.name", "exception.class.name", "exception.message", "exception.stacktrace")}

        def job(stack):
            stack.kcat("-P", "-t", "mixed", "-K", "|", "-H", "trace=7", stdin=b'a|{"schema":null,"payload":1}\nb|not JSON\n')
            found = []
            for name, headers in ("Plain", "false"), ("Detailed", "true"):
                self.run_connector(stack, name, {
                    "connector.class": "FileStreamSink", "file": str(stack.files / name), "topics": "mixed", "key.converter": STRING,
                    "errors.tolerance": "all", "errors.deadletterqueue.topic.name": f"dlq.{name}",
                    "errors.deadletterqueue.topic.replication.factor": 1, "errors.deadletterqueue.context.headers.enable": headers})
                (record,) = stack.records(f"dlq.{name}", 1)
                self.assertEqual(record.timestamp, stack.read("mixed")[1].timestamp)
                found.append((record.key, record.value, [header for header in record.headers if header[0] not in java]))
            return found

        ours = job(self.sluice)
        self.assertEqual(ours, job(self.connect))
        self.assertEqual((ours[0], len(ours[1][2])), ((b"b", b"not JSON", [("trace", b"7")]), 7))

    def move_back(self, source, schema, changes):
        """Returns the events that Debezium sends from Sluice's offset."""
        def ids():
            self.connect.is_running(name)
            found = [record.json()[1]["payload"]["after"]["id"] for record in self.connect.read(topic)]
            return 5 in found and found

        name, topic = source.name, f"{source.name}.{schema}.t"
        config = source.properties() | {"topic.prefix": name}
        self.run_connector(self.sluice, name, config)
        self.sluice.records(topic, 2)
        wait_for(lambda: {table["state"] for table in self.sluice.status(name)["tables"]} == {"streaming"}, "the end of the snapshot")
        source.sql("INSERT INTO t (id) VALUES (3)")
        self.sluice.records(topic, 3)
        self.sluice.stop(name)
        source.sql("INSERT INTO t (id) VALUES (4), (5)")
        self.connect.call("POST", "/connectors", {"name": name, "config": config | changes, "initial_state": "STOPPED"})
        self.addCleanup(self.connect.delete, name)
        self.connect.call("PATCH", f"/connectors/{name}/offsets", self.sluice.call("GET", f"/connectors/{name}/offsets"))
        self.connect.call("PUT", f"/connectors/{name}/resume")
        return wait_for(ids, "the last row", seconds=300, interval=0.5)

    def test_debezium_continues_from_the_offset_of_postgres(self):
        self.assertIn(self.move_back(PostgresDatabase(PEOPLE), "public", {}), ([4, 5], [3, 4, 5]))

    def test_debezium_continues_from_the_offset_of_mysql(self):
        source = MysqlDatabase(PEOPLE)
        self.assertIn(self.move_back(source, source.name, {"snapshot.mode": "recovery"}), ([4, 5], [3, 4, 5]))


if __name__ == "__main__":
    main()
