# SPDX-License-Identifier: Apache-2.0
"""Events of Debezium's engine go through a Kafka listener and kafka_source into both SQL sinks. A URL names a public report that the case reproduces."""
import json
import unittest

import psycopg2
import pymysql

from tests.servers.debezium_sinks import workloads
from tests.servers.debezium_sinks.capture import capture
from tests.servers.debezium_sinks.databases import MysqlDatabase, PostgresDatabase, empty_targets
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap
from tests.support.waiting import happens_within, wait_for

CONNECT = 'input_format = "connect_json"\n'
RAW = 'transforms = [{ type = "add_fields", fields = { "$headers.sluice.values" = "raw" } }]'
TOPIC = 'topic = "changes"'


def sink_file(target, top=CONNECT, topics=TOPIC, **settings):
    return connector_file(target.name, target.sink, topics, top, **target.login(), **{"mode": "cdc", "create_tables": True} | settings)


def produce(daemon, topic, records):
    daemon.run("topic", "create", topic)
    lines = (json.dumps({name: record[name] for name in ("key", "payload", "key_base64", "payload_base64", "headers") if name in record}) for record in records)
    daemon.command("produce", topic, stdin="\n".join(lines))


def rows_or_none(database, table):
    try:
        return database.rows(table)
    except (psycopg2.ProgrammingError, pymysql.ProgrammingError):
        return None


def dead_letters(daemon, key):
    return daemon.get(f"connectors/{key}/dead-letters")["dead_letters"]


def wait_for_status(daemon, target, text):
    wait_for(lambda: text in json.dumps(daemon.status(target.name)), f"{text} in the status", interval=0.1)


class Job(unittest.TestCase):
    maxDiff = None

    def assert_copied(self, daemon, origin, target, table):
        happens_within(lambda: rows_or_none(target, table) == origin.rows(table), 60, interval=0.2)
        self.assertEqual(rows_or_none(target, table), origin.rows(table), daemon.log_tail())


class Cases:
    @classmethod
    def setUpClass(cls):
        """The first target has the source's own tables. The sinks create those of the other two."""
        cls.origin = cls.database(cls.tables + cls.rows)
        cls.records = capture(cls.origin, cls.changes)
        cls.broker = cls.enterClassContext(Daemon(BUILD, settings=LISTENER)).start()
        produce(cls.broker, "kafka/events", cls.records)
        cls.targets = [cls.database(cls.tables), *empty_targets()]
        # MySQL has no infinity or NaN.
        finite = 'transforms = [{ type = "filter", drop = { field = "source.table", equals = "special" } }]'
        files = {target.name: sink_file(target, CONNECT + (finite if target.sink == "mysql_sink" else "")) for target in cls.targets}
        cls.daemon = cls.enterClassContext(Daemon(BUILD, {"events": cls.source_file()})).start()
        # With the log complete, no batch ends between the halves of a key change.
        wait_for(lambda: cls.daemon.run("consume", "db/changes")[1].count("\n") == len(cls.records), "the events", interval=0.2)
        cls.daemon.deploy_all(files)
        cls.daemon.command("reload")
        done = happens_within(lambda: all(rows_or_none(target, "done") for target in cls.targets), 90, interval=0.2)
        assert done, cls.daemon.log_tail()

    @classmethod
    def source_file(cls, top=""):
        return connector_file("events", "kafka_source", TOPIC, top, brokers=[bootstrap(cls.broker)], topic_pattern="events")

    def events_of(self, table):
        return [record for record in self.records if record["topic"].endswith(f".{table}")]

    def apply(self, target, records, top=CONNECT, **settings):
        daemon = self.enterContext(Daemon(BUILD, {target.name: sink_file(target, top, **settings)})).start()
        produce(daemon, "db/changes", records)
        return daemon

    def assert_equal_tables(self, table):
        self.assertTrue(self.origin.rows(table))
        for target in self.targets:
            with self.subTest(sink=target.sink, created=target is not self.targets[0]):
                self.assertEqual(target.rows(table), self.origin.rows(table))

    def test_scalars(self):
        # https://github.com/confluentinc/kafka-connect-jdbc/issues/661
        self.assert_equal_tables("scalars")

    def test_times(self):
        # https://github.com/confluentinc/kafka-connect-jdbc/issues/1190
        # https://github.com/confluentinc/kafka-connect-jdbc/issues/1109
        # https://github.com/confluentinc/kafka-connect-jdbc/issues/674
        self.assert_equal_tables("times")

    def test_bits(self):
        # https://github.com/debezium/debezium/pull/7546
        # https://github.com/debezium/debezium/pull/7538
        self.assert_equal_tables("bits")

    def test_geometries(self):
        # https://github.com/confluentinc/kafka-connect-jdbc/pull/1413, without PostGIS
        self.assert_equal_tables("shapes")

    def test_typed_keys_are_updated_moved_and_deleted(self):
        self.assert_equal_tables("keyed")

    def test_a_table_without_a_key(self):
        self.assert_equal_tables("keyless")

    def test_truncates_also_before_the_table_exists(self):
        # https://github.com/debezium/debezium-connector-jdbc/pull/37
        self.assert_equal_tables("emptied")

    def test_a_delete_and_an_insert_keep_their_order(self):
        # https://github.com/debezium/debezium-connector-jdbc/pull/72
        self.assert_equal_tables("churn")

    def test_a_new_column_is_added_with_a_warning(self):
        self.assert_equal_tables("grown")
        for target in self.targets:
            warned = [found["subject"] for found in self.daemon.status(target.name)["conditions"] if found["code"] == "mirror.columns_changed"]
            self.assertEqual([name.removeprefix("public.") for name in warned], ["grown"])

    def test_heartbeats_schema_changes_and_transactions_are_skipped(self):
        # https://github.com/confluentinc/kafka-connect-jdbc/issues/1328
        self.assertLessEqual({"__debezium-heartbeat.shop", "shop.transaction", self.other_topic}, {record["topic"] for record in self.records})
        for target in self.targets:
            self.assertEqual(dead_letters(self.daemon, target.name), [])

    def test_the_outbox_router_skips_heartbeats(self):
        # https://github.com/debezium/debezium/pull/1771
        produce(self.broker, "kafka/outbox", [r for r in self.records if r["topic"].endswith(("shop", "transaction"))] + self.events_of("outbox"))
        for top in ("", CONNECT):
            source = connector_file("events", "kafka_source", TOPIC, top + 'transforms = [{ type = "route_outbox" }]',
                                    brokers=[bootstrap(self.broker)], topic_pattern="outbox")
            with Daemon(BUILD, {"events": source}) as daemon:
                daemon.start()
                message = json.loads(wait_for(lambda: daemon.run("consume", "db/outbox.event.order")[1], "the message", interval=0.2))
                self.assertEqual((message["key"], message["payload"], message["headers"]), ("7", '{"a":1}', [{"name": "id", "value": "1"}]))
                self.assertEqual(dead_letters(daemon, "events"), [])


class FromPostgres(Cases, Job):
    tables, rows, changes = workloads.POSTGRES_TABLES, workloads.POSTGRES_ROWS, workloads.POSTGRES_CHANGES
    other_topic = "shop.message"
    database = PostgresDatabase

    def test_toast_values_survive_an_update_and_a_key_change(self):
        # https://github.com/confluentinc/kafka-connect-jdbc/issues/1242
        self.assertIn("__debezium_unavailable_value", self.events_of("toasted")[-1]["payload"])
        self.assert_equal_tables("toasted")

    def test_a_divided_key_change_is_a_dead_letter(self):
        *first, insert = self.events_of("toasted")
        target = self.database("")
        daemon = self.apply(target, first)
        wait_for(lambda: daemon.delivered(target.name) == len(first), "the delete")
        produce(daemon, "db/changes", [insert])
        wait_for(lambda: dead_letters(daemon, target.name), "the dead letter")

    def test_infinities_and_types_of_postgres(self):
        # https://github.com/debezium/debezium/pull/7435
        for target, columns in ((self.targets[0], "*"), (self.targets[1], "id, day, at, zoned, wide, span, opens, page, days, prices")):
            query = f"SELECT {columns} FROM special ORDER BY id"
            self.assertEqual(target.sql(query), self.origin.sql(query))

    def test_a_forgotten_format_raises_a_warning_that_names_it(self):
        for target in empty_targets():
            wait_for_status(self.apply(target, self.events_of("times"), top=""), target, "connect_json")

    def test_plain_columns_need_no_format_and_encoded_ones_can_be_kept(self):
        plain, raw = self.database(""), self.database("")
        self.assert_copied(self.apply(plain, self.events_of("churn"), top=""), self.origin, plain, "churn")
        self.apply(raw, self.events_of("times"), top=RAW)
        self.assertEqual(wait_for(lambda: rows_or_none(raw, "times"), "rows", interval=0.2)[0]["day"], -1)

    def test_values_without_their_schema_raise_a_warning(self):
        bare, unwrapped = self.database(""), self.database("")
        records = [record | {"payload": json.dumps(json.loads(record["payload"])["payload"])} for record in self.events_of("times")]
        wait_for_status(self.apply(bare, records, top=""), bare, "mirror.encoded_values")
        daemon = self.apply(unwrapped, self.events_of("times"), 'transforms = [{ type = "unwrap_envelope" }]', mode="insert")
        wait_for_status(daemon, unwrapped, "mirror.encoded_values")

    def test_a_coarse_column_waits_until_it_is_widened(self):
        for table, column, coarse, wide in (("times", "at", "timestamp(3)", "timestamp"), ("times", "at", "date", "timestamp"),
                                            ("scalars", "price", "numeric(30,2)", "numeric"), ("scalars", "price", "real", "numeric")):
            target = self.database(f"CREATE TABLE {table} (id int PRIMARY KEY, {column} {coarse})")
            daemon = self.apply(target, self.events_of(table))
            wait_for_status(daemon, target, "would round")
            target.sql(f"ALTER TABLE {table} ALTER {column} TYPE {wide}")
            self.assert_copied(daemon, self.origin, target, table)


class FromMysql(Cases, Job):
    tables, rows, changes = workloads.MYSQL_TABLES, workloads.MYSQL_ROWS, workloads.MYSQL_CHANGES
    other_topic = "shop"
    database = MysqlDatabase

    def test_two_databases_do_not_share_a_table(self):
        records = self.events_of("times")
        records += [record | {"payload": record["payload"].replace(f'"{self.origin.name}"', '"other"')} for record in records]
        target = PostgresDatabase("")
        daemon = self.apply(target, records)
        wait_for_status(daemon, target, "overwrite each other")
        daemon.deploy(target.name, sink_file(target, CONNECT + 'transforms = [{ type = "add_fields", copy = { "source.schema" = "source.db" } }]'))
        daemon.command("reload")
        wait_for(lambda: rows_or_none(target, "other.times") == self.origin.rows("times"), "the second table", interval=0.2)


class Positions(Job):
    def test_repeats_are_dropped_per_kafka_topic(self):
        def insert(table, commit):
            payload = {"op": "c", "after": {"n": commit}, "source": {"table": table}}
            return {"key": None, "payload": json.dumps(payload), "headers": [{"name": "sluice.position", "value": f"g {commit} 0"}]}

        broker = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        produce(broker, "shop/odd", [insert("odd", commit) for commit in (1, 3, 1, 3, 5)])
        produce(broker, "shop/even", [insert("even", commit) for commit in (2, 4, 4, 6)])
        target = PostgresDatabase("")
        source = connector_file("events", "kafka_source", TOPIC, brokers=[bootstrap(broker)], topic_pattern="shop.*")
        daemon = self.enterContext(Daemon(BUILD, {"events": source, target.name: sink_file(target, "")})).start()
        wait_for(lambda: daemon.delivered(target.name) == 9, "the events")
        self.assertEqual(target.sql("TABLE odd UNION ALL TABLE even ORDER BY 1").split(), list("123456"))


class OwnSources(Job):
    def mirror(self, origin, changes, tables):
        """Each batch has one record, so the sinks cannot pair the halves of a key change."""
        targets = empty_targets()
        files = {target.name: sink_file(target, CONNECT + "batching.max_records = 1", 'topic_pattern = "shop.*"') for target in targets}
        files["capture"] = connector_file("capture", origin.plugin, TOPIC, **origin.login(), tables=tables, envelope="debezium", topic_prefix="shop")
        daemon = self.enterContext(Daemon(BUILD, files)).start()
        wait_for(lambda: {table["state"] for table in daemon.status("capture").get("tables", [])} == {"streaming"}, "the snapshots", interval=0.2)
        origin.sql(changes)
        for target in targets:
            for table in tables:
                self.assert_copied(daemon, origin, target, table)

    def test_postgres(self):
        self.mirror(PostgresDatabase(workloads.POSTGRES_TABLES + workloads.POSTGRES_ROWS), workloads.POSTGRES_CHANGES,
                    ["scalars", "times", "bits", "shapes", "keyed", "keyless", "toasted"])

    def test_mysql(self):
        self.mirror(MysqlDatabase(workloads.MYSQL_TABLES + workloads.MYSQL_ROWS), workloads.MYSQL_CHANGES,
                    ["scalars", "times", "bits", "shapes", "keyed", "keyless"])


if __name__ == "__main__":
    main()
