# SPDX-License-Identifier: Apache-2.0
"""The JDBC connectors' configurations on PostgreSQL and MySQL. Confluent's jars are not available, so the expectations come from their source."""
import itertools
import json
import unittest

from tests.servers.connect.records import DATA, ID, decimal, field, struct, unscaled
from tests.servers.connect.rig import JSON, STRING, Sluice
from tests.servers.debezium.databases import MysqlDatabase, PostgresDatabase
from tests.support.command_line import BUILD, main
from tests.support.connect_api import sink_offsets
from tests.support.waiting import wait_for

SINK, SOURCE = "io.confluent.connect.jdbc.JdbcSinkConnector", "io.confluent.connect.jdbc.JdbcSourceConnector"
NUMBERS = itertools.count()


class Cases:
    """`self.rows` gives each row as its values' texts, joined with |."""

    @classmethod
    def setUpClass(cls):
        cls.sluice = cls.enterClassContext(Sluice(BUILD))

    def setUp(self):
        self.db, self.name = self.database("SELECT 1"), f"job{next(NUMBERS)}"

    def start(self, connector_class, **config):
        self.sluice.post(self.name, {"connector.class": connector_class, "connection.url": self.url(),
                                     **{key.replace("_", "."): value for key, value in config.items()}})
        self.addCleanup(self.sluice.delete, self.name)

    def write(self, *records):
        def done():
            self.sluice.is_running(self.name)
            return self.sluice.daemon.delivered(self.sluice.keys[self.name]) >= self.written

        self.sluice.produce(self.name, records)
        self.written = getattr(self, "written", 0) + len(records)
        wait_for(done, "the records")

    def expect_rows(self, table, expected):
        def matches():
            self.sluice.is_running(self.name)
            return self.columns(table) and sorted(self.rows(f"SELECT * FROM {table}")) == expected

        wait_for(matches, f"{expected} in {table}")

    def expect_problem(self, text):
        wait_for(lambda: text in json.dumps(self.sluice.status(self.name)), text)

    def test_creates_columns_of_every_connect_type(self):
        self.start(SINK, topics=self.name, auto_create="true", table_name_format="t")
        fields = [field("i8", "int8"), field("i64", "int64"), field("f", "float"), field("d", "double"), field("ok", "boolean"),
                  field("s", "string", default="none"), field("raw", "bytes"), decimal("price", 30, 2), field("day", "int32", DATA + "Date"),
                  field("clock", "int32", DATA + "Time"), field("at", "int64", DATA + "Timestamp"), field("micros", "int64", "io.debezium.time.MicroTimestamp")]
        values = [-1, 2**53 + 1, 1.5, 0.1, True, None, "AP8=", unscaled(-1234567890123456789012), 19756, 3723004, 1706922123004, 7]
        self.write((None, struct(fields, {})), (None, struct(fields, {each["field"]: value for each, value in zip(fields, values, strict=True)})))
        self.assertEqual(self.columns("t"), self.CREATED)
        self.assertEqual(self.rows("SELECT * FROM t WHERE i8 = -1"), [self.STORED])
        self.assertEqual(self.sluice.status(self.name)["conditions"], [])

    def test_upserts_deletes_filters_and_evolves(self):
        self.start(SINK, topics=self.name, insert_mode="upsert", pk_mode="record_key", delete_enabled="true", auto_create="true", auto_evolve="true",
                   fields_whitelist="name,city", table_name_format="x_${topic}", transforms="route",
                   transforms_route_type="org.apache.kafka.connect.transforms.RegexRouter", transforms_route_regex=".*", transforms_route_replacement="people")
        old = [field("name", "string"), field("secret", "string")]
        key = [struct([ID], {"id": number}) for number in range(3)]
        self.write((key[0], None), (key[1], struct(old, {"name": "a", "secret": "s"})), (key[2], struct(old, {"name": "b"})),
                   (key[1], struct([*old, field("city", "string")], {"name": "c", "city": "d"})), (key[2], None))
        self.assertEqual(self.rows("SELECT * FROM x_people"), ["c|1|d"])

    def test_auto_create_adds_no_column(self):
        self.start(SINK, topics=self.name, auto_create="true", pk_mode="kafka")
        self.write((None, struct([ID], {"id": 5})))
        self.sluice.produce(self.name, [(None, struct([ID, field("extra", "string")], {"id": 6}))])
        self.expect_problem("has no column")
        self.expect_problem("`auto.evolve=true`")
        self.assertEqual(self.rows(f"SELECT * FROM {self.name}"), [f"{self.name}|0|0|5"])

    def test_a_missing_table_names_the_key_that_creates_it(self):
        self.start(SINK, topics=self.name, auto_evolve="true")
        self.sluice.produce(self.name, [(None, struct([ID], {"id": 5}))])
        self.expect_problem("`auto.create=true`")
        self.assertFalse(self.columns(self.name))

    def test_a_missing_key_column_names_the_key_that_adds_it(self):
        self.db.sql("CREATE TABLE t (other int PRIMARY KEY)")
        self.start(SINK, topics=self.name, insert_mode="upsert", pk_mode="record_key", delete_enabled="true", table_name_format="t")
        self.sluice.produce(self.name, [(struct([ID], {"id": 5}), None)])
        self.expect_problem("has no column")
        self.expect_problem("`auto.evolve=true`")

    def test_old_rows_get_the_defaults_of_added_columns(self):
        self.start(SINK, topics=self.name, auto_create="true", auto_evolve="true", table_name_format="t")
        added = [field("n", "int32", default=-7), field("ok", "boolean", default=True), field("s", "string", default="it's \\ é); --"),
                 field("empty", "string", default=""), field("raw", "bytes", default="AP8="), decimal("price", 9, 2) | {"default": unscaled(150)},
                 field("day", "int32", DATA + "Date", default=19756), field("at", "int64", DATA + "Timestamp", default=1706922123004)]
        self.write((None, struct([ID], {"id": 1})), (None, struct([ID, *added], {"id": 1})), (None, struct([ID, field("last", "string")], {"id": 1})))
        rows = self.rows("SELECT * FROM t")
        self.assertEqual(rows, [rows[0]] * 3)
        self.assertIn("|it's \\ é); --|", rows[0])

    def test_changed_offsets_take_effect_in_insert_mode(self):
        self.start(SINK, topics=self.name, auto_create="true", table_name_format="t")
        self.write(*((None, struct([ID], {"id": number})) for number in (1, 2)))
        self.assertEqual(self.rows("SELECT next_offset FROM sluice_offsets"), ["2"])
        for method, body, expected in ("DELETE", None, ["1", "2"]), ("PATCH", sink_offsets(self.name, 1), ["2"]):
            self.sluice.stop(self.name)
            self.db.sql("TRUNCATE t")
            self.sluice.call(method, f"/connectors/{self.name}/offsets", body)
            self.sluice.call("PUT", f"/connectors/{self.name}/resume")
            self.expect_rows("t", expected)

    def change(self, config):
        self.sluice.post(self.name, self.sluice.configs[self.name] | config)

    def insert_one_and_stop(self):
        """Leaves an offsets row and an empty table."""
        self.start(SINK, topics=self.name, auto_create="true", table_name_format="t", pk_mode="record_value")
        self.write_and_stop(1)
        self.db.sql("TRUNCATE t")

    def write_and_stop(self, number):
        self.sluice.call("PUT", f"/connectors/{self.name}/resume")
        self.sluice.produce(self.name, [(None, struct([ID], {"id": number}))])
        wait_for(lambda: self.sluice.call("GET", f"/connectors/{self.name}/offsets") == sink_offsets(self.name, number), "the commit")
        self.sluice.stop(self.name)

    def limit_offsets_grants(self, privileges):
        self.db.sql(f"CREATE USER {self.name} {self.PASSWORD} 'narrow'; GRANT ALL ON t TO {self.name}; GRANT {privileges} ON sluice_offsets TO {self.name}")
        self.change({"connection.url": self.url().partition("?")[0], "connection.user": self.name, "connection.password": "narrow"})

    def test_a_reset_in_upsert_mode_holds_in_insert_mode(self):
        self.insert_one_and_stop()
        self.change({"insert.mode": "upsert"})
        self.sluice.call("DELETE", f"/connectors/{self.name}/offsets")
        self.change({"insert.mode": "insert"})
        self.write_and_stop(2)
        self.assertCountEqual(self.rows("SELECT * FROM t"), ["1", "2"])

    def test_upsert_mode_leaves_no_stale_offset(self):
        self.insert_one_and_stop()
        for number, mode in (2, "upsert"), (3, "insert"):
            self.change({"insert.mode": mode})
            self.write_and_stop(number)
        self.assertCountEqual(self.rows("SELECT * FROM t"), ["2", "3"])

    def test_a_partial_grant_leaves_no_stale_offset(self):
        self.insert_one_and_stop()
        self.db.sql("DELETE FROM sluice_offsets")
        self.limit_offsets_grants("SELECT, INSERT")
        self.write_and_stop(2)
        self.db.sql(f"GRANT UPDATE ON sluice_offsets TO {self.name}")
        self.write_and_stop(3)
        self.assertCountEqual(self.rows("SELECT * FROM t"), ["2", "3"])
        self.assertEqual(self.rows("SELECT next_offset FROM sluice_offsets"), ["3"])

    def test_a_reset_names_the_grant_that_it_lacks(self):
        self.insert_one_and_stop()
        self.limit_offsets_grants("SELECT, INSERT, UPDATE")
        self.assertIn("GRANT DELETE ON", self.sluice.request("DELETE", f"/connectors/{self.name}/offsets")[1]["message"])
        self.db.sql(f"GRANT DELETE ON sluice_offsets TO {self.name}")
        self.sluice.call("DELETE", f"/connectors/{self.name}/offsets")
        self.assertEqual(self.rows("SELECT count(*) FROM sluice_offsets"), ["0"])

    def test_a_changed_offset_keeps_those_of_other_partitions(self):
        other = f"{self.name}-other"
        self.sluice.produce(other, [(None, struct([ID], {"id": 9}))])
        self.start(SINK, topics=f"{self.name},{other}", auto_create="true", table_name_format="t")
        self.sluice.produce(self.name, [(None, struct([ID], {"id": 1}))])
        self.expect_rows("t", ["1", "9"])
        self.sluice.stop(self.name)
        # As after a crash, the database has a record whose offset the daemon has not committed.
        self.sluice.produce(other, [(None, struct([ID], {"id": number})) for number in (8, 7)])
        self.db.sql("INSERT INTO t VALUES (8); UPDATE sluice_offsets SET next_offset = 2 WHERE topic LIKE '%other'")
        self.sluice.call("PATCH", f"/connectors/{self.name}/offsets", sink_offsets(self.name, 0))
        self.sluice.call("PUT", f"/connectors/{self.name}/resume")
        self.expect_rows("t", ["1", "1", "7", "8", "9"])
        self.expect_problem("skips offsets 1 to 1")

    def test_a_reset_under_a_revoked_grant_holds_when_the_grant_is_back(self):
        self.insert_one_and_stop()
        self.limit_offsets_grants("INSERT")
        self.sluice.call("DELETE", f"/connectors/{self.name}/offsets")
        self.db.sql(f"GRANT SELECT, UPDATE ON sluice_offsets TO {self.name}")
        self.change({"auto.evolve": "true"})
        self.write_and_stop(2)
        self.assertCountEqual(self.rows("SELECT * FROM t"), ["1", "2"])
        # The reset applies once: a row that is ahead of the daemon counts again.
        self.db.sql("UPDATE sluice_offsets SET next_offset = 3")
        self.sluice.produce(self.name, [(None, struct([ID], {"id": 3}))])
        self.write_and_stop(4)
        self.assertCountEqual(self.rows("SELECT * FROM t"), ["1", "2", "4"])

    def test_a_reset_under_a_revoked_grant_outlives_the_connector_and_its_dead_letters(self):
        self.insert_one_and_stop()
        self.limit_offsets_grants("INSERT")
        self.sluice.call("DELETE", f"/connectors/{self.name}/offsets")
        config = self.sluice.configs[self.name]
        self.sluice.delete(self.name)
        self.sluice.daemon.command("topic", "delete", f"dlq/dlq.{self.name}", "--yes")
        self.db.sql(f"GRANT SELECT, UPDATE ON sluice_offsets TO {self.name}")
        self.sluice.run(self.name, config)
        self.write_and_stop(2)
        self.assertCountEqual(self.rows("SELECT * FROM t"), ["1", "2"])

    def test_a_reset_under_a_revoked_grant_outlives_a_rollback(self):
        self.insert_one_and_stop()
        self.limit_offsets_grants("INSERT")
        self.sluice.call("DELETE", f"/connectors/{self.name}/offsets")
        self.sluice.daemon.post(f"definitions/{self.name}/rollback")
        self.db.sql(f"GRANT SELECT, UPDATE ON sluice_offsets TO {self.name}")
        self.write_and_stop(2)
        self.assertCountEqual(self.rows("SELECT * FROM t"), ["1", "2"])

    def test_a_sink_needs_only_grants_on_its_table(self):
        self.db.sql(f"CREATE TABLE t (id int PRIMARY KEY); CREATE USER {self.name} {self.PASSWORD} 'narrow'; GRANT SELECT, INSERT, UPDATE ON t TO {self.name}")
        self.sluice.produce(self.name, [(None, struct([ID], {"id": 1}))])
        for mode, severities in ("insert", ["info"]), ("upsert", []):
            self.sluice.run(self.name, {"connector.class": SINK, "connection.url": self.url().partition("?")[0], "connection.user": self.name,
                                        "connection.password": "narrow", "topics": self.name, "table.name.format": "t", "insert.mode": mode,
                                        "pk.mode": "record_value"})
            self.expect_rows("t", ["1"])
            self.assertEqual([each["severity"] for each in self.sluice.status(self.name)["conditions"]], severities)
            self.sluice.stop(self.name)
            self.sluice.call("DELETE", f"/connectors/{self.name}/offsets")
            self.sluice.delete(self.name)
            self.db.sql("DELETE FROM t")

    def test_the_trace_names_the_posted_keys(self):
        self.db.sql("CREATE TABLE t (id int PRIMARY KEY)")
        self.start(SOURCE, mode="incrementing", incrementing_column_name="missing", table_whitelist="t", topic_prefix=self.name)
        trace = wait_for(lambda: self.sluice.call("GET", f"/connectors/{self.name}/status")["connector"].get("trace"), "the failure")
        self.assertIn("`incrementing.column.name`", trace)
        self.assertIn("`incrementing.column.name`", self.sluice.daemon.run("why", self.name)[1])

    def test_updates_by_a_plain_key(self):
        self.db.sql("CREATE TABLE t (code varchar(9) PRIMARY KEY, id int); INSERT INTO t VALUES ('a', 0), ('b', 0)")
        self.start(SINK, topics=self.name, insert_mode="update", pk_mode="record_key", pk_fields="code", key_converter=STRING, table_name_format="t")
        self.write((b"missing", struct([ID], {"id": 1})), (b"a", struct([ID], {"id": 2})))
        self.assertEqual(self.rows("SELECT * FROM t ORDER BY 1"), ["a|2", "b|0"])
        self.sluice.produce(self.name, [(b"b", None)])
        self.expect_problem("deletes are not enabled")

    def test_debeziums_sink_applies_envelopes(self):
        self.start("io.debezium.connector.jdbc.JdbcSinkConnector", topics=self.name, insert_mode="upsert", primary_key_mode="record_key",
                   delete_enabled="true", schema_evolution="basic", collection_name_format="${source.table}", field_exclude_list=f"{self.name}:secret")
        row = [field("bornOn", "int32", "io.debezium.time.Date"), ID, field("secret", "string")]
        envelope = [field("before", "struct", fields=row), field("after", "struct", fields=row), field("op", "string"),
                    field("source", "struct", fields=[field("table", "string")])]

        def event(op, number, day=None):
            after = None if day is None else {"id": number, "bornOn": day, "secret": "s"}
            return struct([ID], {"id": number}), struct(envelope, {"op": op, "after": after, "source": {"table": "people"}}, name="x.Envelope")

        self.sluice.produce(self.name, [event("r", 1, 0), event("c", 2, 0), event("d", 2), (event("d", 2)[0], None), event("t", 0), event("u", 1, 19756)])
        self.expect_rows("people", ["1|2024-02-03"])
        self.assertEqual(self.columns("people").split()[2], "bornon")

    def test_source_gives_the_schema_of_the_original(self):
        self.db.sql(self.SOURCE_TABLE)
        self.start(SOURCE, mode="incrementing", incrementing_column_name="id", table_whitelist="t", topic_prefix=f"{self.name}-", numeric_mapping="best_fit")
        (record,) = self.sluice.records(f"{self.name}-t", 1)
        fields, values = zip(*self.SOURCE_FIELDS, strict=True)
        self.assertEqual(record.json()[1], json.loads(struct(fields, {each["field"]: value for each, value in zip(fields, values, strict=True)}, name="t")))
        self.assertEqual((record.key, record.headers), (None, []))
        self.assertGreater(record.timestamp, 0)

    def test_source_follows_timestamps_of_two_tables_through_transforms(self):
        for table in "a", "b":
            self.db.sql(f"CREATE TABLE {table} (id int PRIMARY KEY, at timestamp(6) NOT NULL); INSERT INTO {table} VALUES (1, '2020-01-01'), (2, '2020-01-01')")
        self.start(SOURCE, mode="timestamp+incrementing", incrementing_column_name="id", timestamp_column_name="at", table_whitelist="a,b",
                   topic_prefix=f"{self.name}.db.", poll_interval_ms=20, timestamp_delay_interval_ms=10, key_converter=STRING, value_converter=JSON,
                   value_converter_schemas_enable="false", transforms="key", transforms_key_type="org.apache.kafka.connect.transforms.ValueToKey",
                   transforms_key_fields="id")
        self.sluice.records(f"{self.name}.db.b", 2)
        self.db.sql("UPDATE b SET at = '2021-01-01' WHERE id = 1")
        self.assertEqual([record.key for record in self.sluice.records(f"{self.name}.db.b", 3)], [b"Struct{id=1}", b"Struct{id=2}", b"Struct{id=1}"])
        self.assertEqual([record.value for record in self.sluice.records(f"{self.name}.db.a", 2)],
                         [b'{"id":1,"at":1577836800000}', b'{"id":2,"at":1577836800000}'])
        self.assertEqual(self.sluice.status(self.name)["conditions"], [])
        offsets = [{"partition": {"table": table}, "offset": {"incrementing": number, "timestamp": time, "timestamp_nanos": 0}}
                   for table, number, time in (("a", 2, 1577836800000), ("b", 1, 1609459200000))]
        wait_for(lambda: self.sluice.call("GET", f"/connectors/{self.name}/offsets") == {"offsets": offsets}, "the offsets")

    def test_bulk_query_repeats(self):
        self.start(SOURCE, mode="bulk", query="SELECT 'x' AS a;", topic_prefix=self.name, poll_interval_ms=200)
        for record in self.sluice.records(self.name, 2):
            self.assertEqual((record.json()[1]["payload"], record.json()[1]["schema"].get("name")), ({"a": "x"}, None))

    def test_an_outer_join_gives_optional_fields(self):
        self.db.sql("CREATE TABLE a (id int NOT NULL); CREATE TABLE b (n int NOT NULL); INSERT INTO a VALUES (1)")
        self.start(SOURCE, mode="bulk", query="SELECT n FROM a LEFT JOIN b ON n = id", topic_prefix=self.name, poll_interval_ms=60_000)
        self.assertEqual(self.sluice.records(self.name, 1)[0].json()[1], json.loads(struct([field("n", "int32")], {"n": None})))

    def test_source_stops_at_a_value_without_a_connect_form(self):
        self.db.sql(self.IMPOSSIBLE_VALUE)
        self.start(SOURCE, mode="bulk", table_whitelist="t", topic_prefix=self.name)
        self.expect_problem("connect_value")


class Postgres(Cases, unittest.TestCase):
    database = PostgresDatabase
    PASSWORD = "PASSWORD"
    CREATED = ("i8 smallint i64 bigint f real d double precision ok boolean s text raw bytea price numeric day date clock time without time zone "
               "at timestamp without time zone micros bigint")
    STORED = r"-1|9007199254740993|1.5|0.1|t|none|\x00ff|-12345678901234567890.12|2024-02-03|01:02:03.004|2024-02-03 01:02:03.004|7"
    SOURCE_TABLE = r"""CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE t (id serial, ok bool, small numeric(4), price numeric(9, 2), wide numeric(20, 2),
                         raw bytea, day date, at timestamptz, doc jsonb, m mood, tags int[]);
                       INSERT INTO t VALUES (1, true, 12, 1.5, -1.5, '\x00ff', '2024-02-03', '2024-02-03 02:02:03.004999+01', '{"a":1}', 'ok', '{1}')"""
    SOURCE_FIELDS = ((ID, 1), (field("ok", "boolean"), True), (field("small", "int16"), 12), (field("price", "double"), 1.5),
                     (decimal("wide", 20, 2), unscaled(-150)), (field("raw", "bytes"), "AP8="), (field("day", "int32", DATA + "Date"), 19756),
                     (field("at", "int64", DATA + "Timestamp"), 1706922123004), (field("doc", "string"), '{"a": 1}'), (field("m", "string"), "ok"))
    IMPOSSIBLE_VALUE = "CREATE TABLE t AS SELECT 'NaN'::numeric n"

    def url(self):
        env = self.db.server.env
        return f"jdbc:postgresql://127.0.0.1:{env['PGPORT']}/{self.db.name}?user=postgres&password={env['PGPASSWORD']}"

    def rows(self, query):
        return self.db.sql(query).splitlines()

    def columns(self, table):
        return " ".join(self.rows(f"SELECT attname || ' ' || format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = to_regclass('{table}') "
                                  "AND attnum > 0 ORDER BY attnum"))

    def test_unquoted_names_fold_and_a_dot_selects_the_schema(self):
        self.db.sql("CREATE SCHEMA sales; CREATE TABLE sales.orders (orderid uuid, tags int[], doc jsonb, labels jsonb)")
        self.start(SINK, topics=self.name, quote_sql_identifiers="never", table_name_format=f"{self.db.name}.Sales.Orders")
        uuid = "00000000-0000-0000-0000-000000000001"
        self.write((None, struct([field("orderId", "string"), field("tags", "array", items={"type": "int32"}), field("doc", "string"),
                                  field("labels", "map", keys={"type": "string"}, values={"type": "string"})],
                                 {"orderId": uuid, "tags": [1, 2], "doc": '{"a":1}', "labels": {"b": "c"}})))
        self.assertEqual(self.rows("SELECT * FROM sales.orders"), [uuid + '|{1,2}|{"a": 1}|{"b": "c"}'])

    def test_a_url_without_a_database_selects_that_of_the_user(self):
        self.start(SOURCE, connection_url=self.url().replace(f"/{self.db.name}?", "/?"), mode="bulk", topic_prefix=self.name,
                   query="SELECT current_database()::text AS name")
        self.assertEqual(self.sluice.records(self.name, 1)[0].json()[1]["payload"], {"name": "postgres"})


class Mysql(Cases, unittest.TestCase):
    database = MysqlDatabase
    PASSWORD = "IDENTIFIED BY"
    CREATED = ("i8 smallint i64 bigint f float d double ok tinyint(1) s longtext raw longblob price decimal(65,2) day date clock time(6) at datetime(6) "
               "micros bigint")
    STORED = r"-1|9007199254740993|1.5|0.1|1|none|b'\x00\xff'|-12345678901234567890.12|2024-02-03|1:02:03.004000|2024-02-03 01:02:03.004000|7"
    SOURCE_TABLE = """CREATE TABLE t (id int PRIMARY KEY, ok bool, n int unsigned, price decimal(9, 2), raw blob, y year, at datetime(6), clock time,
                        doc json, m enum('ok'));
                      INSERT INTO t VALUES (1, true, 4294967295, -1.5, X'00FF', 1971, '2024-02-03 01:02:03.004999', '01:02:03', '{"a":1}', 'ok')"""
    SOURCE_FIELDS = ((ID, 1), (field("ok", "int8"), 1), (field("n", "int64"), 2**32 - 1), (decimal("price", 9, 2), unscaled(-150)),
                     (field("raw", "bytes"), "AP8="), (field("y", "int32", DATA + "Date"), 365), (field("at", "int64", DATA + "Timestamp"), 1706922123004),
                     (field("clock", "int32", DATA + "Time"), 3723000), (field("doc", "string"), '{"a": 1}'), (field("m", "string"), "ok"))
    IMPOSSIBLE_VALUE = "CREATE TABLE t (d date); INSERT INTO t VALUES ('0000-00-00')"

    def url(self):
        login = self.db.settings()
        return f"jdbc:mysql://127.0.0.1:{login['port']}/{self.db.name}?user={login['username']}&password={login['password']}&useSSL=false"

    def rows(self, query):
        return ["|".join(map(str, row)) for row in self.db.sql(query)]

    def columns(self, table):
        return " ".join(self.rows(f"SELECT CONCAT(column_name, ' ', column_type) FROM information_schema.columns WHERE table_schema = DATABASE() "
                                  f"AND table_name = '{table}' ORDER BY ordinal_position"))

    def test_the_table_can_name_the_database(self):
        self.start(SINK, connection_url=self.url().replace(f"/{self.db.name}?", "?"), topics=self.name, auto_create="true",
                   table_name_format=f"{self.db.name}.t")
        self.write((None, struct([ID], {"id": 1})))
        self.assertEqual(self.rows("SELECT * FROM t"), ["1"])


if __name__ == "__main__":
    main()
