# SPDX-License-Identifier: Apache-2.0
"""Debezium's configurations on Sluice, beside Debezium on a Connect worker. docs/reference/debezium.md lists the allowed differences."""
import json
import unittest

from tests.servers.connect.remote_client import remote_client
from tests.servers.connect.rig import JSON, STRING, Connect, Sluice
from tests.servers.debezium.databases import NUMBERS, MysqlDatabase, PostgresDatabase
from tests.support.command_line import BUILD, main
from tests.support.daemon import ApiError
from tests.support.waiting import wait_for

TIMES = ["ts_ms", "ts_us", "ts_ns"]
PLAIN = {"key.converter": JSON, "key.converter.schemas.enable": "false", "value.converter": JSON, "value.converter.schemas.enable": "false"}
SIGNAL_TABLE = "CREATE TABLE signals (id varchar(64) PRIMARY KEY, type varchar(32) NOT NULL, data varchar(2048))"
ITEMS = "CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (1)"


def setUpModule():
    remote_client()


def postgres(script):
    """A database without a publication."""
    database = PostgresDatabase(script)
    database.sql("DROP PUBLICATION dbz_publication")
    return database


def config_of(database, **changes):
    """Each call has its own slot or server id. An underscore in a keyword is a dot."""
    return database.properties() | {name.replace("_", "."): value for name, value in changes.items()}


def event_of(record):
    value = record.json()[1]
    return value and value.get("payload", value)


def comparable(record):
    key, value = record.key, json.loads(record.value or "null")
    if event := value and value.get("payload", value):
        event.update(dict.fromkeys(event.keys() & TIMES))
        if source := event.get("source"):
            source["snapshot"] = source["snapshot"] or "false"
            ignored = ["snapshot", "txId", "lsn", "file", "pos", "gtid", *TIMES] if event["op"] == "r" else []
            source.update(dict.fromkeys(source.keys() & ["version", "sequence", *ignored]))
    return record.partition, key, json.dumps(value)


def snapshot_signal(*tables, **more):
    return {"data-collections": list(tables), "type": "incremental", **more}


def send_signal(stack, topic, key, data):
    stack.produce(topic, [(key.encode(), json.dumps({"id": "s", "type": "execute-snapshot", "data": data}).encode())])


def wait_until_streaming(sluice, name):
    wait_for(lambda: {table["state"] for table in sluice.status(name)["tables"]} == {"streaming"}, f"the snapshots of {name}", 120, 0.1)


def warnings_of(sluice, name):
    return {condition["code"]: condition["text"] for condition in sluice.status(name)["conditions"] if condition["severity"] != "info"}


class BesideDebezium(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.stacks = cls.connect, cls.sluice = [cls.enterClassContext(stack) for stack in (Connect(client=remote_client()), Sluice(BUILD, client=remote_client()))]

    def start(self, name, make_config):
        for stack in self.stacks:
            stack.run(name, make_config() | {"publication.name": f"p{next(NUMBERS)}"} if "slot.name" in make_config() else make_config())
        self.addCleanup(self.connect.delete, name)
        wait_until_streaming(self.sluice, name)

    def assert_equal_topics(self, prefix, counts):
        for table, count in counts.items():
            theirs, ours = ([comparable(record) for record in stack.records(f"{prefix}.{table}", count)] for stack in self.stacks)
            self.assertEqual(ours, theirs, table)
            self.assertEqual(len(ours), count, table)

    def assert_only_topics(self, prefix, tables):
        for stack in self.stacks:
            found = {topic.removeprefix(f"{prefix}.") for topic in stack.topics() if topic.startswith(f"{prefix}.")}
            self.assertEqual(found - {"sluice-position"}, set(tables))

    def assert_equal_heartbeats(self, prefix):
        topic = f"__debezium-heartbeat.{prefix}"
        first = ("-C", "-t", topic, "-p", "0", "-c", "1", "-f", "%k %s")
        theirs, ours = (stack.kcat(*first).rsplit(b":", 1)[0] for stack in self.stacks)
        self.assertEqual(ours, theirs)

    def test_postgres_lists_partitions_heartbeats_and_new_tables(self):
        database = postgres("""
            CREATE SCHEMA other; CREATE TABLE other.orders (id int PRIMARY KEY); CREATE TABLE beats (at timestamptz, id serial PRIMARY KEY);
            CREATE TABLE "Orders" (id int PRIMARY KEY, total numeric(8, 2), secret text); CREATE TABLE my_orders (id int PRIMARY KEY);
            CREATE TABLE logs (id int PRIMARY KEY, total int) PARTITION BY RANGE (id);
            CREATE TABLE logs_1 PARTITION OF logs FOR VALUES FROM (0) TO (9);
            INSERT INTO "Orders" SELECT n, n * 1.5, 'x' FROM generate_series(1, 9) n; INSERT INTO other.orders VALUES (1);
            INSERT INTO my_orders VALUES (1); INSERT INTO logs VALUES (1, 1)""")
        prefix = "cdc.eu-1.shop"
        self.start("lists", lambda: config_of(
            database, topic_prefix=prefix, schema_exclude_list="oth.*", table_include_list=r".*\.orders(_\d{1\,2})?, public.logs_.*",
            column_include_list=r"public\..*\.(id|TOTAL)", schema_name_adjustment_mode="avro", heartbeat_interval_ms="500",
            heartbeat_action_query="INSERT INTO beats VALUES (now())", topic_creation_default_partitions="3",
            topic_creation_default_replication_factor="1"))
        self.assert_equal_topics(prefix, {"public.Orders": 9, "public.logs_1": 1})
        database.sql("""UPDATE "Orders" SET total = 0 WHERE id = 2; DELETE FROM "Orders" WHERE id = 3; UPDATE "Orders" SET id = 40 WHERE id = 4;
                        INSERT INTO logs VALUES (2, 2); INSERT INTO my_orders VALUES (2)""")
        database.sql("""CREATE TABLE orders_123 (id int PRIMARY KEY); CREATE TABLE orders_12 (id int PRIMARY KEY, total int, secret text);
                        INSERT INTO orders_123 VALUES (1); INSERT INTO orders_12 VALUES (1, 1, 'x'), (2, 2, 'x'); DELETE FROM orders_12 WHERE id = 1""")
        counts = {"public.Orders": 15, "public.logs_1": 2, "public.orders_12": 4}
        self.assert_equal_topics(prefix, counts)
        self.assert_only_topics(prefix, counts)
        self.assertEqual({record.partition for record in self.sluice.read(f"{prefix}.public.Orders")}, {0, 1, 2})
        self.assert_equal_heartbeats(prefix)
        self.assertEqual(warnings_of(self.sluice, "lists"), {})

    def test_the_last_rows_of_a_snapshot_are_marked(self):
        # Two tables end where a chunk of Sluice's ends, and the last tables are empty.
        for make_database, count in (postgres, 10_000), (MysqlDatabase, 256):
            rows, prefix = ", ".join(f"({n})" for n in range(count)), f"marks{count}"
            database = make_database(f"""
                CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); CREATE TABLE c (id int); CREATE TABLE d (id int PRIMARY KEY);
                CREATE TABLE e (id int PRIMARY KEY); CREATE TABLE f (id int); INSERT INTO b VALUES {rows}; INSERT INTO c SELECT * FROM b;
                INSERT INTO d VALUES (1){"; ALTER TABLE c REPLICA IDENTITY FULL; ALTER TABLE f REPLICA IDENTITY FULL" * (make_database is postgres)}""")
            self.start(prefix, lambda database=database, prefix=prefix: config_of(database, topic_prefix=prefix) | PLAIN)
            schema = "public" if make_database is postgres else database.name
            for stack in self.stacks:
                marks = [[event_of(record)["source"]["snapshot"] for record in stack.records(f"{prefix}.{schema}.{table}", size)]
                         for table, size in (("b", count), ("c", count), ("d", 1))]
                self.assertCountEqual([table[-1] for table in marks], ["last", "last_in_data_collection", "last_in_data_collection"])
                self.assertEqual({mark for table in marks for mark in table[1:-1]}, {"true"})

    def check_nullable_defaults(self, make_database, more_columns):
        database = make_database(f"""
            CREATE TABLE t (id int PRIMARY KEY, n int DEFAULT 7, tag varchar(9) DEFAULT 'new', price decimal(5, 2) DEFAULT 1.5,
                            day date DEFAULT '2024-02-03', bare varchar(9) DEFAULT NULL, {more_columns});
            INSERT INTO t VALUES (1{', NULL' * (6 + more_columns.count(','))})""")
        exact = {"value.converter": JSON, "value.converter.replace.null.with.default": "false"}
        # The worker runs Debezium 3.7. Without a key of 3.2 or later, Sluice drops deletes, as 3.1 does.
        unwrap = {"transforms": "u", "transforms.u.type": "io.debezium.transforms.ExtractNewRecordState", "extended.headers.enabled": "false"}
        to_key = {"transforms": "u,k", "transforms.u.replace.null.with.default": "false", "transforms.k.replace.null.with.default": "false",
                  "transforms.k.type": "org.apache.kafka.connect.transforms.ValueToKey", "transforms.k.fields": "tag", "key.converter": STRING,
                  "transforms.u.delete.tombstone.handling.mode": "rewrite"}
        variants = {f"nulls{next(NUMBERS)}": each for each in ({}, PLAIN, exact, exact | unwrap, unwrap | to_key)}
        table = "public.t" if make_database is postgres else f"{database.name}.t"
        for prefix, changes in variants.items():
            self.start(prefix, lambda prefix=prefix, changes=changes: config_of(database, topic_prefix=prefix) | changes)
            self.assert_equal_topics(prefix, {table: 1})
        database.sql("UPDATE t SET n = 1; DELETE FROM t")
        for prefix, changes in variants.items():
            self.assert_equal_topics(prefix, {table: 3 if "transforms" in changes else 4})
            self.assertEqual(warnings_of(self.sluice, prefix), {})

    def test_postgres_nullable_columns_have_defaults(self):
        self.check_nullable_defaults(postgres, "at timestamptz DEFAULT now(), token uuid DEFAULT gen_random_uuid(), "
                                     "seen timestamp DEFAULT CURRENT_TIMESTAMP, ok bool DEFAULT true, doc jsonb DEFAULT '{}', "
                                     "code text DEFAULT ('INV-' || random()), sum int DEFAULT (1 + 2), due date DEFAULT (CURRENT_DATE + 1)")

    def test_mysql_nullable_columns_have_defaults(self):
        self.check_nullable_defaults(MysqlDatabase, "at timestamp NULL DEFAULT CURRENT_TIMESTAMP, never date DEFAULT '0000-00-00', "
                                     "seen datetime(3) DEFAULT CURRENT_TIMESTAMP(3), fixed datetime DEFAULT '2024-02-03', sum int DEFAULT (1 + 2)")

    def check_signals(self, database, schema, **changes):
        prefix = f"signals{next(NUMBERS)}"
        self.start(prefix, lambda: config_of(
            database, topic_prefix=prefix, signal_data_collection=f"{schema}.signals", signal_enabled_channels="source,kafka",
            signal_kafka_topic=f"{prefix}-in", signal_kafka_bootstrap_servers=self.connect.bootstrap, signal_poll_interval_ms="200",
            heartbeat_interval_ms="500", table_include_list=f"{schema}.items", **changes) | PLAIN)
        self.assert_equal_topics(prefix, {f"{schema}.items": 1})
        database.sql("INSERT INTO items VALUES (2)")
        self.assert_equal_topics(prefix, {f"{schema}.items": 2})
        database.sql(f"INSERT INTO signals VALUES ('1', 'execute-snapshot', '{json.dumps(snapshot_signal(f'{schema}.it.*'))}')")
        for stack in self.stacks:
            stack.records(f"{prefix}.{schema}.items", 4)
            send_signal(stack, f"{prefix}-in", "another-connector", snapshot_signal(f"{schema}.items"))
            send_signal(stack, f"{prefix}-in", prefix, snapshot_signal(f"{schema}.items"))
            events = map(event_of, stack.records(f"{prefix}.{schema}.items", 6))
            self.assertEqual([f"{event['op']}{event['after']['id']}" for event in events], ["r1", "c2", "r1", "r2", "r1", "r2"])
        self.assert_equal_heartbeats(prefix)
        self.assertEqual(warnings_of(self.sluice, prefix), {})

    def test_postgres_signals(self):
        self.check_signals(postgres(f"{ITEMS}; {SIGNAL_TABLE}"), "public", publication_autocreate_mode="filtered")

    def test_mysql_signals(self):
        database = MysqlDatabase(f"{ITEMS}; {SIGNAL_TABLE}")
        self.check_signals(database, database.name)

    def test_mysql_lists_and_new_tables(self):
        database = MysqlDatabase("""
            CREATE TABLE people (id int PRIMARY KEY, name varchar(20), secret_pin int); CREATE TABLE tmp_1 (id int PRIMARY KEY);
            INSERT INTO people VALUES (1, 'a', 1), (2, 'b', 2); INSERT INTO tmp_1 VALUES (1)""")
        name = database.name
        self.start("mysql", lambda: config_of(database, topic_prefix="my.shop", database_include_list=f"{name.upper()}(_eu)?",
                                              table_exclude_list=r".*\.tmp_\d", column_exclude_list=r".*\.secret_.*"))
        self.assert_equal_topics("my.shop", {f"{name}.people": 2})
        database.sql(f"""UPDATE people SET name = 'c' WHERE id = 1; DELETE FROM people WHERE id = 2; INSERT INTO tmp_1 VALUES (2);
                         CREATE DATABASE {name}_us; CREATE TABLE {name}_us.t (id int PRIMARY KEY); INSERT INTO {name}_us.t VALUES (1);
                         CREATE DATABASE {name}_eu; CREATE TABLE {name}_eu.t (id int PRIMARY KEY, secret_x int);
                         INSERT INTO {name}_eu.t VALUES (1, 1)""")
        counts = {f"{name}.people": 5, f"{name}_eu.t": 1}
        self.assert_equal_topics("my.shop", counts)
        self.assert_only_topics("my.shop", counts)
        self.assertEqual(warnings_of(self.sluice, "mysql"), {})


class SluiceAlone(unittest.TestCase):
    def setUp(self):
        self.sluice = self.enterContext(Sluice(BUILD))

    def start(self, config):
        self.sluice.run("job", config | {"topic.prefix": "shop"})
        wait_until_streaming(self.sluice, "job")

    def restart(self):
        self.sluice.daemon.stop()
        self.sluice.daemon.start()

    def changes(self, schema, count):
        records = self.sluice.records(f"shop.{schema}.items", count)
        self.assertGreater(min(record.timestamp for record in records), 0)
        return [f"{event['op']}{event['after']['id']}" for event in map(event_of, records)]

    def on_both_servers(self, check):
        for database in postgres(ITEMS), MysqlDatabase(ITEMS):
            with self.subTest(database.plugin), Sluice(BUILD) as self.sluice:
                check(database, "public" if isinstance(database, PostgresDatabase) else database.name)

    def test_snapshot_mode_always_reads_again_at_each_start(self):
        def check(database, schema):
            self.start(config_of(database, snapshot_mode="always"))
            self.restart()
            self.assertEqual(self.changes(schema, 2), ["r1", "r1"])

        self.on_both_servers(check)

    def test_only_the_first_start_and_a_new_prefix_take_a_snapshot(self):
        def check(database, schema):
            database.sql("CREATE TABLE first (id int PRIMARY KEY); INSERT INTO first VALUES (1)")
            config = config_of(database, table_include_list=f"{schema}.first")
            self.start(config)
            self.sluice.records(f"shop.{schema}.first", 1)
            self.sluice.delete("job")
            config["table.include.list"] += f",{schema}.items"
            self.start(config)
            database.sql("INSERT INTO items VALUES (2)")
            self.assertEqual(self.changes(schema, 1), ["c2"])
            self.sluice.daemon.stop()
            drop_key = "DROP CONSTRAINT items_pkey" if schema == "public" else "DROP PRIMARY KEY"
            database.sql(f"""ALTER TABLE items ADD n int NOT NULL DEFAULT 0, ADD old int; INSERT INTO items (id) VALUES (3);
                             ALTER TABLE items {drop_key}, ADD PRIMARY KEY (id, n), DROP old; INSERT INTO items (id) VALUES (4)""")
            self.sluice.daemon.start()
            self.changes(schema, 3)
            wait_until_streaming(self.sluice, "job")
            database.sql("INSERT INTO items (id) VALUES (5)")
            self.assertEqual(self.changes(schema, 4), ["c2", "c3", "c4", "c5"])
            self.assertEqual(warnings_of(self.sluice, "job"), {})
            self.assertIn("debezium.no_events", str(self.sluice.status("job")["conditions"]))
            self.sluice.post("job", config | {"topic.prefix": "other"})
            self.sluice.records(f"other.{schema}.items", 5)

        self.on_both_servers(check)

    def test_a_truncate_or_cascade_is_no_fault(self):
        database = MysqlDatabase(f"""{ITEMS}; CREATE TABLE parts (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES items (id) ON DELETE CASCADE);
                                     INSERT INTO parts VALUES (1)""")
        self.start(config_of(database))
        database.sql("DELETE FROM items; TRUNCATE parts; CREATE TABLE IF NOT EXISTS later (id int PRIMARY KEY); INSERT INTO later VALUES (1)")
        self.assertEqual([event_of(record)["op"] for record in self.sluice.records(f"shop.{database.name}.later", 1)], ["c"])
        (hint,) = wait_for(lambda: [condition["hint"] for condition in self.sluice.status("job")["conditions"]
                                    if condition["code"] == "debezium.skipped_truncate"], "the note")
        self.assertIn("`skipped.operations=none`", hint)
        self.assertNotRegex(hint, "skipped_operations|truncate_events")
        self.assertEqual(warnings_of(self.sluice, "job"), {})

    def test_a_signal_takes_effect_once_and_a_filtered_one_is_reported(self):
        def check(database, schema):
            self.start(config_of(database, signal_enabled_channels="kafka"))
            send_signal(self.sluice, "shop-signal", "shop", snapshot_signal(f"{schema}.items"))
            self.changes(schema, 2)
            wait_until_streaming(self.sluice, "job")
            self.restart()
            self.sluice.produce("shop-signal", [(b"shop", b"\xff{"), (b"\xff", b"x" * 100_000), (b"shop", None)])
            conditions = {"additional-conditions": [{"data-collection": f"{schema}.items", "filter": "id > 5"}]}
            send_signal(self.sluice, "shop-signal", "shop", snapshot_signal(f"{schema}.items", **conditions))
            wait_for(lambda: "additional conditions" in warnings_of(self.sluice, "job").get("debezium.signal", ""), "the warning", 120, 0.1)
            database.sql("INSERT INTO items VALUES (2)")
            self.assertEqual(self.changes(schema, 3), ["r1", "r1", "c2"])

        self.on_both_servers(check)

    def test_a_failing_heartbeat_query_warns_and_the_position_outlives_the_heartbeat_topic(self):
        def check(database, schema):
            config = config_of(database, table_include_list=f"{schema}.items")
            self.start(config | {"heartbeat.interval.ms": "50", "heartbeat.action.query": f"INSERT INTO {schema}.beats (n) VALUES (1)"})
            wait_for(lambda: "debezium.heartbeat" in warnings_of(self.sluice, "job"), "the warning", 120, 0.1)
            database.sql("CREATE TABLE beats (id serial PRIMARY KEY, n int); INSERT INTO items VALUES (2)")
            wait_for(lambda: not warnings_of(self.sluice, "job"), "the query to succeed", 120, 0.1)
            self.changes(schema, 2)
            self.sluice.delete("job")
            database.sql("INSERT INTO items VALUES (3)")
            self.start(config)
            self.assertEqual(self.changes(schema, 3), ["r1", "c2", "c3"])

        self.on_both_servers(check)

    def test_an_existing_topic_is_partitioned_by_key_and_events_keep_their_positions(self):
        database = postgres("""CREATE TABLE many (id int PRIMARY KEY); INSERT INTO many SELECT generate_series(1, 30);
                               CREATE TABLE keyless AS TABLE many;""" + ITEMS)
        for table in "many", "keyless":
            self.sluice.daemon.command("topic", "create", f"shop/public.{table}", "--partitions", "3")
        self.start(config_of(database))
        for table, count, partitions in ("many", 30, "012"), ("keyless", 30, "0"), ("items", 1, "0"):
            self.sluice.records(f"shop.public.{table}", count)
            lines = self.sluice.kcat("-C", "-e", "-t", f"shop.public.{table}", "-f", "%p %h\n").decode().splitlines()
            self.assertEqual({line[0] for line in lines}, set(partitions))
            for line in lines:
                mark = "" if table == "items" else f"@{line[0]}/3"
                self.assertRegex(line, rf"sluice.capture=.*sluice.position=\w+-0{mark} ")

    def test_a_listed_table_is_not_taken_for_a_migrations(self):
        database = MysqlDatabase(f"{ITEMS}; CREATE TABLE _prices_new LIKE items; CREATE TABLE _items_gho LIKE items")
        self.start(config_of(database, table_include_list=rf"{database.name}\..*items.*,{database.name}._prices_new"))
        self.assertEqual({table["name"].split(".")[1] for table in self.sluice.status("job")["tables"]}, {"items", "_prices_new"})

    def test_a_pattern_warns_of_a_grant_on_single_tables(self):
        database = MysqlDatabase(ITEMS)
        database.sql("""CREATE USER narrow IDENTIFIED BY 'narrow'; GRANT SELECT ON items TO narrow;
                        GRANT RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO narrow""")
        for entry, warns in ("items", False), ("item.*", True):
            with Sluice(BUILD) as self.sluice:
                self.start(config_of(database, database_user="narrow", database_password="narrow",
                                     table_include_list=rf"{database.name}\.{entry}"))
                self.assertEqual(bool(warnings_of(self.sluice, "job")), warns)

    def test_a_comparison_refuses_a_table_that_the_lists_exclude(self):
        self.start(config_of(postgres(f"{ITEMS}; CREATE TABLE secrets (id int PRIMARY KEY)"), table_exclude_list="public.secrets"))
        describe = f"connectors/{self.sluice.keys['job']}/actions/compare_describe"
        self.sluice.daemon.post(describe, schema="public", name="items")
        with self.assertRaisesRegex(ApiError, "is not captured"):
            self.sluice.daemon.post(describe, schema="public", name="secrets")

    def test_an_empty_database_does_not_blame_the_lists(self):
        self.sluice.run("job", config_of(postgres("SELECT 1"), topic_prefix="shop", heartbeat_interval_ms="200"))
        self.sluice.kcat("-C", "-t", "__debezium-heartbeat.shop", "-c", "2")
        self.assertNotIn("lists select no table", str(warnings_of(self.sluice, "job")))

    def test_a_new_slot_does_not_repeat_signals(self):
        database = postgres(ITEMS)
        self.start(config_of(database, signal_enabled_channels="kafka"))
        send_signal(self.sluice, "shop-signal", "shop", snapshot_signal("public.items"))
        self.changes("public", 2)
        self.sluice.delete("job")
        self.start(config_of(database, signal_enabled_channels="kafka", snapshot_mode="no_data"))
        send_signal(self.sluice, "shop-signal", "shop", snapshot_signal("public.missing"))
        wait_for(lambda: "debezium.signal" in warnings_of(self.sluice, "job"), "the second signal", 120, 0.1)
        wait_until_streaming(self.sluice, "job")
        database.sql("INSERT INTO items VALUES (2)")
        self.assertEqual(self.changes("public", 3), ["r1", "r1", "c2"])

    def test_a_key_keeps_the_column_that_a_list_leaves_out(self):
        self.start(config_of(postgres(f"{ITEMS}; ALTER TABLE items ADD name text"), column_include_list=".*name") | PLAIN)
        (record,) = self.sluice.records("shop.public.items", 1)
        self.assertEqual((record.key, event_of(record)["after"]), (b'{"id":1}', {"name": None}))

    def test_the_slot_advances_while_only_an_unpublished_heartbeat_table_changes(self):
        database = postgres(f"{ITEMS}; CREATE TABLE beats (id int)")
        config = config_of(database, table_include_list="public.items", publication_autocreate_mode="filtered", heartbeat_interval_ms="100",
                           heartbeat_action_query="INSERT INTO beats VALUES (1)")
        self.start(config)
        database.sql("CREATE TABLE mark AS SELECT pg_current_wal_insert_lsn() AS lsn")
        passed = f"SELECT 'passed' FROM pg_replication_slots, mark WHERE slot_name = '{config['slot.name']}' AND confirmed_flush_lsn > lsn"
        wait_for(lambda: "passed" in str(database.sql(passed)), "the slot to advance", 120, 0.3)

    def test_a_slot_that_debezium_left_is_continued(self):
        database = PostgresDatabase(ITEMS)
        config = config_of(database, snapshot_mode="no_data")
        database.sql(f"SELECT pg_create_logical_replication_slot('{config['slot.name']}', 'pgoutput')")
        database.sql("INSERT INTO items VALUES (2)")
        self.start(config)
        self.assertEqual(self.changes("public", 1), ["c2"])

    def test_a_disabled_autocreation_changes_no_publication_and_holds_a_missing_table(self):
        database = postgres(f"{ITEMS}; CREATE TABLE more (id int PRIMARY KEY); CREATE PUBLICATION own FOR TABLE items")
        self.sluice.run("job", config_of(database, topic_prefix="shop", publication_name="own", publication_autocreate_mode="disabled",
                                         table_include_list="public.items,public.more"))
        states = {"public.items": "streaming", "public.more": "held"}
        wait_for(lambda: {table["name"]: table["state"] for table in self.sluice.status("job")["tables"]} == states, "the states", 120, 0.1)
        self.assertIn("not in publication own", warnings_of(self.sluice, "job")["postgres.table"])


if __name__ == "__main__":
    main()
