# SPDX-License-Identifier: Apache-2.0
"""route_outbox in both change sources, with both envelopes. A URL names a public report that the case reproduces."""
import base64
import json
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file, toml
from tests.support.daemon import Daemon
from tests.support.mysql_server import MysqlServer
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

# The columns of each table beside id and aggregatetype, and the settings of its step.
TABLES = {
    "plain_box": ("aggregateid varchar(20), payload json", {}),
    "text_box": ("aggregateid bigint, payload text", {"tombstone_on_empty": True, "updates": "drop"}),
    "exact_box": ("aggregateid varchar(20), payload text", {"expand_json": False}),
    "binary_box": ("aggregateid {bytes}, payload {bytes}", {}),
    "wide_box": ("aggregateid varchar(20), payload json, kind text, n int, made {timestamp}",
                 {"header_columns": {"eventType": "kind", "n": "n"}, "envelope_columns": {"eventType": "kind"}, "timestamp_column": "made"}),
}


def setUpModule():
    Postgresql.server = unittest.enterModuleContext(Postgres())
    Mysql.server = MysqlServer.launch(unittest.addModuleCleanup)


class Postgresql:
    plugin = "postgres_cdc_source"
    types = (("bytes", "bytea"), ("timestamp", "timestamp"))
    binary = r"'\x00ff'"

    @classmethod
    def create_database(cls):
        cls.server.sql("postgres", f"CREATE DATABASE {cls.database}")
        return {"connection": cls.server.uri(cls.database), "slot": cls.database}

    @classmethod
    def sql(cls, script):
        cls.server.sql(cls.database, script)


class Mysql:
    plugin = "mysql_cdc_source"
    types = (("bytes", "blob"), ("timestamp", "datetime(6)"))
    binary = "X'00ff'"

    @classmethod
    def create_database(cls):
        cls.server.sql(f"CREATE DATABASE {cls.database}")
        return cls.server.login(cls.database)

    @classmethod
    def sql(cls, script):
        cls.server.sql(script, cls.database)


def headers(record):
    return {header["name"]: header["value"] for header in record["headers"]}


class Cases:
    settings = ()

    @classmethod
    def setUpClass(cls):
        cls.database = cls.__name__.lower()
        login = cls.create_database()
        for name, (columns, _) in TABLES.items():
            cls.sql(f"CREATE TABLE {name} (id int PRIMARY KEY, aggregatetype text, {columns.format(**dict(cls.types))})")
        cls.sql("CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1); INSERT INTO plain_box VALUES (1, 'old', 'k', '{}')")
        steps = [{"type": "route_outbox", "when": {"field": "$topic", "ends_with": name}, **keys} for name, (_, keys) in TABLES.items()]
        source = connector_file("capture", cls.plugin, 'topic = "state"', f"transforms = {toml(steps)}", tables=[*TABLES, "orders"], **login,
                                **dict(cls.settings))
        cls.daemon = cls.enterClassContext(Daemon(BUILD, {"capture": source})).start()
        wait_for(lambda: [table["state"] for table in cls.daemon.status("capture").get("tables", [])] == ["streaming"] * 6, "the snapshots",
                 interval=0.2)

    def read(self, topic):
        return [json.loads(line) for line in self.daemon.run("consume", topic)[1].splitlines()]

    def messages(self, kind, count=1):
        wait_for(lambda: len(self.read(f"db/outbox.event.{kind}")) >= count, f"{count} messages of {kind}", interval=0.2)
        found = self.read(f"db/outbox.event.{kind}")
        self.assertEqual(len(found), count)
        return found

    def dead_letters(self):
        return [json.dumps(letter) for letter in self.daemon.get("connectors/capture/dead-letters")["dead_letters"]]

    def test_a_snapshot_row_is_a_message_with_only_its_id_header(self):
        # https://github.com/debezium/debezium/pull/1462
        [message] = self.messages("old")
        self.assertEqual((message["key"], message["payload"], headers(message)), ("k", "{}", {"id": "1"}))

    def test_deletes_tombstones_truncates_and_markers_leave_nothing(self):
        # https://github.com/birdiecare/connect-smts/pull/10
        before = self.dead_letters()
        self.sql("BEGIN; INSERT INTO plain_box VALUES (2, 'brief', 'k', '[1]'); DELETE FROM plain_box WHERE id = 2; COMMIT;"
                 "TRUNCATE plain_box; INSERT INTO plain_box VALUES (3, 'brief', NULL, '[2]')")
        self.assertEqual([(message.get("key"), message["payload"]) for message in self.messages("brief", 2)], [("k", "[1]"), (None, "[2]")])
        self.assertEqual(self.dead_letters(), before)
        topics = self.daemon.command("topic", "list").split()
        self.assertEqual([record for topic in topics if topic.endswith("_box") for record in self.read(topic)], [])

    def test_another_table_keeps_its_events(self):
        self.sql("DELETE FROM orders")
        [topic] = [word for word in self.daemon.command("topic", "list").split() if word.endswith("orders")]
        wait_for(lambda: any('"op":"d"' in (record["payload"] or "") for record in self.read(topic)), "the delete", interval=0.2)

    def test_json_keeps_nulls_empty_arrays_and_digits(self):
        # https://github.com/debezium/debezium/pull/4032
        # https://github.com/debezium/debezium/pull/3684
        document = '{"a":null,"b":[{"c":[]},{"c":[{"d":1}]}],"e":[1,2.5,"x"],"f":9007199254740993}'
        self.sql(f"INSERT INTO plain_box VALUES (4, 'nested', 'k', '{document}')")
        self.assertEqual(self.messages("nested")[0]["payload"], document)

    def test_empty_payloads_become_tombstones(self):
        # https://github.com/debezium/debezium/pull/7581
        # https://github.com/birdiecare/connect-smts/pull/30
        self.sql("INSERT INTO text_box VALUES (1, 'empty', 7, NULL), (2, 'empty', 7, ' '), (3, 'empty', 7, '{broken')")
        self.assertEqual([(message["key"], message["payload"]) for message in self.messages("empty", 3)], [("7", None), ("7", None), ("7", "{broken")])

    def test_text_can_stay_as_written(self):
        self.sql("INSERT INTO exact_box VALUES (1, 'exact', 'k', '[ 1.10 ]'), (2, 'exact', 'k', '')")
        self.assertEqual([message["payload"] for message in self.messages("exact", 2)], ["[ 1.10 ]", ""])

    def test_binary_keys_and_payloads_are_bytes(self):
        # https://github.com/debezium/debezium/pull/1570
        self.sql(f"INSERT INTO binary_box VALUES (1, 'binary', {self.binary}, {self.binary})")
        [message] = self.messages("binary")
        self.assertEqual([base64.b64decode(message[part]) for part in ("key_base64", "payload_base64")], [b"\0\xff"] * 2)

    def test_additional_columns_and_the_timestamp(self):
        # https://github.com/debezium/debezium/pull/3401
        # https://github.com/debezium/debezium/pull/1203
        # https://github.com/birdiecare/connect-smts/pull/32
        self.sql("""INSERT INTO wide_box VALUES (1, 'wide', 'k', '{"a": 1}', 'Placed', 5, '2001-09-09 01:46:40.123456'),
                                                (2, 'wide', 'k', '{"b": []}', '', NULL, NULL)""")
        first, second = self.messages("wide", 2)
        self.assertEqual((first["payload"], headers(first), first["origin_timestamp_us"]),
                         ('{"payload":{"a":1},"eventType":"Placed"}', {"id": "1", "eventType": "Placed", "n": "5"}, 1_000_000_000_123_456))
        self.assertEqual((second["payload"], headers(second)), ('{"payload":{"b":[]},"eventType":""}', {"id": "2", "eventType": ""}))

    def test_updates_and_bad_routes_are_dead_letters(self):
        self.sql("INSERT INTO text_box VALUES (9, 'changed', 1, 'a'); UPDATE text_box SET payload = 'b' WHERE id = 9;"
                 "INSERT INTO plain_box VALUES (5, 'changed', 'k', '{}'); UPDATE plain_box SET payload = '[]' WHERE id = 5;"
                 "UPDATE plain_box SET id = 6 WHERE id = 5")
        wait_for(lambda: len(self.dead_letters()) >= 2, "the updates", interval=0.2)
        self.messages("changed", 2)
        self.assertNotIn("pipeline.change_not_transformed", json.dumps(self.daemon.status("capture")))
        self.sql("INSERT INTO plain_box VALUES (7, NULL, 'k', '{}'), (8, 'a b', 'k', '{}')")
        wait_for(lambda: len(self.dead_letters()) >= 4, "the bad routes", interval=0.2)
        for letter, text in zip(self.dead_letters(), ["was updated", "was updated", "which is null", "not a topic name"], strict=True):
            self.assertIn(text, letter)


class NewOutbox(unittest.TestCase):
    def test_a_row_that_is_gone_before_the_first_snapshot_is_published(self):
        for name, settings in (("native", {}), ("debezium", {"envelope": "debezium", "topic_prefix": "shop"})):
            server, database = Postgresql.server, f"new_{name}"
            server.sql("postgres", f"CREATE DATABASE {database}")
            server.sql(database, "CREATE TABLE orders (id int PRIMARY KEY); CREATE PUBLICATION own FOR ALL TABLES")
            source = connector_file("capture", Postgresql.plugin, 'topic = "state"', 'transforms = [{ type = "route_outbox" }]',
                                    connection=server.uri(database), slot=database, publication="own", **settings)
            with self.subTest(name), Daemon(BUILD, {"capture": source}) as daemon:
                daemon.start()
                wait_for(lambda: [table["state"] for table in daemon.status("capture").get("tables", [])] == ["streaming"], "the slot", interval=0.2)
                daemon.kill()
                server.sql(database, "CREATE TABLE box (id int PRIMARY KEY, aggregatetype text, aggregateid text, payload json);"
                                     "INSERT INTO box VALUES (1, 'brief', 'k', '[1]'); DELETE FROM box")
                daemon.start()
                message = json.loads(wait_for(lambda: daemon.run("consume", "db/outbox.event.brief")[1], "the message", interval=0.2))
                self.assertEqual((message["payload"], headers(message)), ("[1]", {"id": "1"}))


class PostgresNative(Postgresql, Cases, unittest.TestCase):
    pass


class PostgresDebezium(Postgresql, Cases, unittest.TestCase):
    settings = (("envelope", "debezium"), ("topic_prefix", "shop"))


class MysqlNative(Mysql, Cases, unittest.TestCase):
    pass


class MysqlDebezium(Mysql, Cases, unittest.TestCase):
    settings = PostgresDebezium.settings


if __name__ == "__main__":
    main()
