# SPDX-License-Identifier: Apache-2.0
"""Database connectors that are posted to Connect's REST API, on Debian's PostgreSQL and MariaDB."""
import json
import re
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connect_api import CONNECT_API, STRING_CONVERTER, call
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER
from tests.support.mysql_server import PASSWORD, MysqlServer
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

JSON = "org.apache.kafka.connect.json.JsonConverter"


class Jdbc(unittest.TestCase):
    def test_a_mysql_source_feeds_a_mysql_sink(self):
        server = MysqlServer.launch(self.addCleanup)
        server.sql("CREATE DATABASE shop")
        server.sql("CREATE TABLE items (id int PRIMARY KEY); CREATE TABLE copied LIKE items; INSERT INTO items VALUES (73)", "shop")
        daemon = self.enterContext(Daemon(BUILD, settings=LISTENER + CONNECT_API)).start()
        common = {"connection.url": f"jdbc:mysql://127.0.0.1:{server.port}/shop", "connection.user": "sluice", "connection.password": PASSWORD,
                  "key.converter": JSON, "value.converter": JSON}
        call(daemon, "PUT /connectors/in/config", common | {
            "connector.class": "io.confluent.connect.jdbc.JdbcSourceConnector", "table.whitelist": "items", "topic.prefix": "shop-",
            "mode": "incrementing", "incrementing.column.name": "id"})
        call(daemon, "PUT /connectors/out/config", common | {
            "connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector", "topics": "shop-items", "table.name.format": "copied"})
        wait_for(lambda: "73" in str(server.sql("SELECT id FROM copied", "shop")), "the row", interval=0.2)


class Capture(unittest.TestCase):
    def post(self, config):
        daemon = self.enterContext(Daemon(BUILD, settings=LISTENER + CONNECT_API)).start()
        call(daemon, "PUT /connectors/capture/config", config | {
            "database.hostname": "127.0.0.1", "topic.prefix": "shop", "key.converter": JSON, "value.converter": JSON})
        return daemon

    def test_a_filtered_publication_loses_no_row_of_a_new_table(self):
        server = self.enterContext(Postgres())
        server.sql("postgres", "CREATE TABLE early (id int PRIMARY KEY)")
        daemon = self.post({"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "database.port": server.env["PGPORT"],
                            "database.user": "postgres", "database.password": server.env["PGPASSWORD"], "database.dbname": "postgres",
                            "publication.autocreate.mode": "filtered", "table.include.list": "public.early,public.late"})
        daemon.wait_for_log('"early" is complete')
        server.sql("postgres", "BEGIN; CREATE TABLE late (id text PRIMARY KEY); INSERT INTO late VALUES ('seeded'); COMMIT")
        wait_for(lambda: "seeded" in daemon.run("consume", "shop/public.late")[1], "the first row", interval=0.3)

    def test_the_hint_for_an_unreadable_column_offers_only_the_grant(self):
        server = MysqlServer.launch(self.addCleanup)
        server.sql("CREATE DATABASE shop")
        server.sql(f"CREATE TABLE items (id int PRIMARY KEY, pin int); CREATE TABLE other LIKE items; CREATE USER narrow IDENTIFIED BY '{PASSWORD}';"
                   "GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO narrow; GRANT SELECT (id), REFERENCES ON items TO narrow;"
                   "GRANT SELECT ON other TO narrow", "shop")
        daemon = self.post({"connector.class": "io.debezium.connector.mysql.MySqlConnector", "database.port": server.port, "database.user": "narrow",
                            "database.password": PASSWORD, "database.include.list": "shop", "include.schema.changes": "false"})
        wait_for(lambda: "only some columns" in str(daemon.status("capture")), "the problem", interval=0.3)
        self.assertRegex(json.dumps(daemon.status("capture")), r'Run GRANT SELECT ON `shop`.`items` TO [^ ,]+\."')
        self.assertNotIn("add the others", str(daemon.status("capture")))


class Publications(unittest.TestCase):
    """The application's table `links` has no replica identity."""

    def setUp(self):
        self.server = self.enterContext(Postgres())
        self.sql("CREATE TABLE items (id text PRIMARY KEY); INSERT INTO items VALUES ('first'); CREATE TABLE links AS SELECT 1 AS n")
        self.daemon = self.enterContext(Daemon(BUILD, settings=CONNECT_API)).start()

    def sql(self, script):
        return self.server.sql("postgres", script)

    def put(self, name, changes):
        call(self.daemon, f"PUT /connectors/{name}/config", {
            "connector.class": "PostgresConnector", "database.hostname": "127.0.0.1", "database.port": self.server.env["PGPORT"],
            "database.user": "postgres", "database.password": self.server.env["PGPASSWORD"], "database.dbname": "postgres",
            "topic.prefix": name, "slot.name": name, **changes})

    def post(self, name, changes):
        self.put(name, changes)
        self.arrives(name, "first")

    def arrives(self, name, row):
        wait_for(lambda: row in self.daemon.run("consume", f"{name}/public.items")[1], f"the row {row}", interval=0.2)

    def problems(self, name):
        return [condition["text"] for condition in self.daemon.status(name)["conditions"] if condition["severity"] != "info"]

    def test_another_plugin_than_pgoutput_leaves_every_table_writable(self):
        listed = {"table.include.list": "public.items"}
        configs = {"implied": listed, "decoderbufs": listed | {"plugin.name": "decoderbufs"}, "unlisted": {"plugin.name": "decoderbufs"},
                   "wal2json": listed | {"plugin.name": "wal2json", "publication.autocreate.mode": "all_tables"}}
        for name, changes in configs.items():
            self.post(name, changes)
            self.sql(f"UPDATE links SET n = n + 1; INSERT INTO items VALUES ('after {name}')")
            self.arrives(name, f"after {name}")
            self.assertEqual(["links" in text for text in self.problems(name)], [True] if name == "unlisted" else [])
        self.assertEqual(self.sql("DELETE FROM links RETURNING n"), "5")

    def test_a_new_table_keeps_its_first_rows_and_an_old_one_gets_no_snapshot(self):
        def rows(name, table):
            return sorted(set(re.findall(r"row\d", self.daemon.run("consume", f"{name}/public.{table}")[1])))

        def create(table):
            self.sql(f"BEGIN; CREATE TABLE {table} (id text PRIMARY KEY); INSERT INTO {table} VALUES ('row1'); COMMIT")

        def complete(table, expected):
            for name in modes:
                wait_for(lambda name=name: self.sql(f"SELECT 1 FROM pg_publication_tables WHERE pubname = '{name}' AND tablename = '{table}'"), table)
            self.sql(f"INSERT INTO {table} VALUES ('row2')")
            for name in modes:
                wait_for(lambda name=name: rows(name, table) == expected, f"{expected} in {name}/{table}", interval=0.2)

        def configure(tables):
            for mode in modes:
                self.put(mode, {"snapshot.mode": mode, "publication.name": mode, "table.include.list": tables})

        modes = "initial", "no_data"
        create("old")
        configure("public.items,public.new_.*")
        for mode in modes:
            self.daemon.wait_for_log(f"streaming from slot {mode}")
        create("new_while_running")
        complete("new_while_running", ["row1", "row2"])
        self.daemon.stop()
        create("new_while_stopped")
        self.daemon.start()
        complete("new_while_stopped", ["row1", "row2"])
        configure("public.items,public.new_.*,public.old")
        complete("old", ["row2"])

    def test_a_publication_for_all_tables_names_the_tables_that_it_blocks_until_it_is_replaced(self):
        for plugin in "pgoutput", "decoderbufs":
            self.post(plugin, {"plugin.name": plugin, "table.include.list": "public.items"})
            self.assertRegex(str(self.problems(plugin)), "FOR ALL TABLES.* 1 uncaptured.*links")
        self.daemon.stop()
        self.sql("INSERT INTO items VALUES ('before')")
        self.sql("BEGIN; DROP PUBLICATION dbz_publication; CREATE PUBLICATION dbz_publication FOR TABLE items; COMMIT")
        self.sql("DELETE FROM links; INSERT INTO items VALUES ('after')")
        self.daemon.start()
        for plugin in "pgoutput", "decoderbufs":
            self.arrives(plugin, "before")
            self.arrives(plugin, "after")
            self.assertEqual(self.problems(plugin), [])


class Outbox:
    def setUp(self):
        self.server = self.enterContext(Postgres())
        self.sql("CREATE TABLE box (id int PRIMARY KEY, aggregatetype text DEFAULT 'pay', aggregateid text, payload text);"
                 "CREATE PUBLICATION own FOR TABLE box; INSERT INTO box (id, payload) VALUES (1, 'a')")
        self.daemon = self.enterContext(Daemon(BUILD, settings=LISTENER + CONNECT_API))
        self.start()
        self.snapshots = self.seen = 0
        self.expect_snapshot(["a"])

    def sql(self, script):
        self.server.sql("postgres", script)

    def expect_snapshot(self, expected):
        self.snapshots += 1
        wait_for(lambda: self.daemon.log().count('"box" is complete') >= self.snapshots, "the snapshot", interval=0.1)
        self.expect_messages(expected)

    def expect_messages(self, expected):
        """Compares the new messages. A last message shows that all have arrived."""
        def messages():
            found = [json.loads(line)["payload"] for line in self.daemon.run("consume", self.topic)[1].splitlines()][self.seen:]
            return "end" in found and found

        self.sql("BEGIN; INSERT INTO box (id, payload) VALUES (0, 'end'); DELETE FROM box WHERE id = 0; COMMIT")
        self.assertEqual(wait_for(messages, "the last message", interval=0.2), [*expected, "end"])
        self.seen += len(expected) + 1


class OutboxCases(Outbox):
    def test_a_snapshot_is_published_unless_a_migration_caused_it(self):
        self.sql("ALTER TABLE box ALTER id TYPE bigint; INSERT INTO box (id, payload) VALUES (2, 'b')")
        self.expect_snapshot(["b"])

        self.sql("ALTER TABLE box REPLICA IDENTITY FULL, ALTER id TYPE numeric")
        self.expect_snapshot([])

        self.daemon.stop()
        self.sql("INSERT INTO box (id, payload) VALUES (3, 'c'); ALTER TABLE box ADD n float DEFAULT random();"
                 "INSERT INTO box (id, payload) VALUES (4, 'd')")
        self.daemon.start()
        self.expect_snapshot(["c", "d"])

        self.daemon.command("connector", "snapshot", "capture", "public.box")
        self.expect_snapshot(["a", "b", "c", "d"])

        # Only the snapshot has a row that was inserted outside the publication.
        self.daemon.stop()
        self.sql("ALTER PUBLICATION own DROP TABLE box; INSERT INTO box (id, payload) VALUES (5, 'e');"
                 "ALTER TABLE box ALTER id TYPE int; ALTER PUBLICATION own ADD TABLE box")
        self.daemon.start()
        self.expect_snapshot(["a", "b", "c", "d", "e"])

    def test_a_row_that_was_inserted_while_unlogged_is_published(self):
        self.daemon.stop()
        self.sql("DROP PUBLICATION own; CREATE PUBLICATION own FOR ALL TABLES")
        self.daemon.start()
        self.expect_snapshot(["a"])

        self.daemon.stop()
        self.sql("ALTER TABLE box SET UNLOGGED; INSERT INTO box (id, payload) VALUES (2, 'b');"
                 "ALTER TABLE box SET LOGGED; ALTER TABLE box ALTER payload SET DEFAULT ''")
        self.daemon.start()
        self.expect_snapshot(["a", "b"])

        # A change of a column would explain the new file too.
        self.sql("BEGIN; ALTER TABLE box SET UNLOGGED; INSERT INTO box (id, payload) VALUES (3, 'c');"
                 "ALTER TABLE box SET LOGGED; ALTER TABLE box ALTER id TYPE bigint; COMMIT")
        self.expect_snapshot(["a", "b", "c"])

    def test_a_snapshot_is_published_after_an_insert_between_two_migrations(self):
        self.daemon.stop()
        self.sql("ALTER TABLE box ADD n int; INSERT INTO box (id, payload) VALUES (2, 'b'); ALTER TABLE box ALTER n TYPE bigint")
        self.daemon.start()
        self.expect_snapshot(["b", "a", "b"])


class PostedEventRouter(Outbox, unittest.TestCase):
    topic = "outbox/event.pay"

    def start(self):
        call(self.daemon.start(), "PUT /connectors/capture/config", {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "database.hostname": "127.0.0.1",
            "database.port": self.server.env["PGPORT"], "database.user": "postgres", "database.dbname": "postgres", "topic.prefix": "shop",
            "database.password": self.server.env["PGPASSWORD"], "publication.name": "own",
            "key.converter": STRING_CONVERTER, "value.converter": STRING_CONVERTER,
            "transforms": "box", "transforms.box.type": "io.debezium.transforms.outbox.EventRouter"})

    def test_only_a_requested_snapshot_is_published(self):
        self.daemon.stop()
        self.sql("ALTER TABLE box ADD n int; INSERT INTO box (id, payload) VALUES (2, 'b'); ALTER TABLE box ALTER id TYPE bigint, DROP n")
        self.daemon.start().wait_for_log("gets no snapshot")
        self.expect_messages(["b"])
        self.daemon.command("connector", "snapshot", "capture", "public.box")
        self.expect_snapshot(["a", "b"])
        self.assertNotIn("shop/public.box", [topic["name"] for topic in self.daemon.get("topics")["topics"]])


class EventRouter(OutboxCases, unittest.TestCase):
    """Without `debezium.drop_in`, as in the definitions that earlier releases stored."""
    topic = "outbox/event.pay"

    def start(self):
        chain = 'input_format = "JsonConverter"\noutput_format = "StringConverter"\noutput_key_format = "StringConverter"\ntransforms = [{ type = "io.debezium.transforms.outbox.EventRouter" }]'
        self.daemon.deploy("capture", connector_file("capture", "postgres_cdc_source", 'topic = "state"', chain, envelope="debezium",
                                                     topic_prefix="shop", connection=self.server.uri("postgres"), publication="own"))
        self.daemon.start()


class RouteOutbox(OutboxCases, unittest.TestCase):
    """Sluice's own step follows the same rule."""
    topic = "db/outbox.event.pay"

    def start(self):
        self.daemon.deploy("capture", connector_file("capture", "postgres_cdc_source", 'topic = "state"', 'transforms = [{ type = "route_outbox" }]',
                                                     connection=self.server.uri("postgres"), publication="own"))
        self.daemon.start()


if __name__ == "__main__":
    main()
