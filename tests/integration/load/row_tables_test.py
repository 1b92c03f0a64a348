# SPDX-License-Identifier: Apache-2.0
"""The tables that the SQL sinks create and widen outside `cdc` mode."""
import json
import unittest

from tests.servers.mysql.mirror_case import Target, shared_mariadb
from tests.support.catalogue import PASSWORD
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file, toml
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

LONG = "é" * 70
BIG = "12345678901234567890"


class RowTables:
    """The cases for both databases."""

    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.name = self._testMethodName[:60]
        self.create_database()

    def deploy_sink(self, **settings):
        self.daemon.deploy("out", connector_file("out", self.plugin, 'topic_pattern = "*"', create_tables=True, **self.address(), **settings))

    def deploy_source(self, key, topic, options="", **settings):
        self.daemon.deploy(key, connector_file(key, "file_source", f'topic = "{topic}"', options, paths=[f"../{key}-*"], **settings))

    def deploy_stream(self, key, topic, description, *rows):
        self.daemon.write(f"{key}-1", "".join(json.dumps(row) + "\n" for row in rows))
        steps = [{"type": "add_fields", "fields": {"$headers.sluice.schema": description}}]
        self.deploy_source(key, topic, f'input_format = "json"\ntransforms = {toml(steps)}')

    def run_job(self, code=0):
        return self.daemon.cli("run", "--until-drained", "--strict", code=code)

    def test_csv_columns_get_types_and_widen(self):
        self.deploy_source("csv", "t", format="csv", **{"csv.infer_types": True})
        self.deploy_sink()
        rows = "".join(f"{n},10,{n},TRUE,7,{BIG},2024-02-29,2024-01-01T10:00:00+01:00,1,1,1\n" for n in range(1, 5000))
        self.daemon.write("csv-1", f"id,price,late,flag,zip,big,day,at,owned,xmin,ID\n{rows}5000,19.99,n/a,false,007,,,,1,1,1\n")
        self.run_job()
        self.assertEqual(list(self.types("t").values()), self.csv_types)
        self.assertEqual(self.select("price, late, zip, big", "t WHERE id IN (1, 5000) ORDER BY id"),
                         [[self.ten, "1", "7", BIG], ["19.99", "n/a", "007", None]])
        self.assertTrue(self.select("at", "t WHERE id = 1")[0][0].startswith("2024-01-01 09:00:00"))

        self.sql(self.take_over)
        self.daemon.write("csv-2", "id,price,day,ID_2,added\n0.5,0.125,soon,x,3\n")
        self.run_job()
        self.assertEqual(self.select("price, day, added", "t WHERE id = 0.5"), [["0.125", "soon", "3"]])
        self.assertEqual(self.select("day", "t WHERE id = 1"), [["2024-02-29"]])

        self.daemon.write("csv-3", "id,owned\n6000,word\n")
        self.assertIn("1 dead letter", self.run_job(code=1))
        self.assertRegex(self.types("t")["owned"], "^int")

    def test_json_values_are_not_converted(self):
        self.deploy_sink()
        self.daemon.write("rows-1", '{"a": true, "b": true, "n": 1}\n{"a": "yes", "b": 0, "n": "007"}\n')
        self.deploy_source("rows", "t")
        self.run_job()
        self.assertEqual(self.select("a, b, n", "t ORDER BY n LIMIT 1"), [["yes", "0", "007"]])

    def test_native_types_keep_values_that_do_not_fit(self):
        self.deploy_sink(mode="upsert", native_types=True)
        description = 'key("k", "id") struct<id: int64, k: int32, n: int32, raw: binary, at: timestamptz(ns), days: list<date>, doc: json>'
        good = {"k": 1, "n": 9, "raw": "JgEFhsOAHkDEQHVaw4/Cbw==", "at": "2025-07-08T09:24:12.861+00:00", "days": ["2024-01-01", None], "doc": "a"}
        odd = {"k": 1, "n": "it's", "raw": "?", "at": "2024-01-01T01:00:00.999999999+01:00", "days": ["-0043-03-15"]}
        self.deploy_stream("a", "t", description, {"id": 1} | odd, {"id": 2} | odd, {"id": 1} | good)
        self.deploy_stream("b", "bad_key", description, {"id": 1} | good, {"id": 1.5} | good)
        self.assertIn("1 dead letter", self.run_job(code=1))
        self.assertEqual(self.select("n, _sluice_original_n, length(raw), _sluice_original_raw, _sluice_original_at, doc", "t ORDER BY id"),
                         [["9", None, "16", None, None, '"a"'], [None, "it's", None, "?", odd["at"], None]])
        self.assertEqual(self.select("id", "t WHERE at IN ('2024-01-01 00:00:00.999999', '2025-07-08 09:24:12.861') ORDER BY at"), [["2"], ["1"]])
        self.assertRegex(self.select("days", "t WHERE id = 2")[0][0], "0044-03-15 BC|-0043-03-15")
        self.assertEqual(self.select("column_name", f"information_schema.key_column_usage WHERE table_schema IN ('public', '{self.name}') "
                                     "AND table_name = 't' ORDER BY ordinal_position"), [["k"], ["id"]])

    def test_native_types_store_a_key_as_bytes(self):
        def send(kind, *records):
            header = {"name": "sluice.schema", "value": f"key(k) struct<k: {kind}, n: int32>"}
            lines = [json.dumps({"key": key, "payload": row and json.dumps(row), "headers": [header] if row else []}) for key, row in records]
            self.daemon.command("produce", "db/t", stdin="\n".join(lines))

        self.daemon.start()
        self.daemon.command("topic", "create", "db/t")
        send("binary", *(("", {"k": k, "n": n}) for n, k in enumerate(("/w==", "AAE=", "XHg0MQ==", "gA==", "gQ==", "", "?"))))
        send("binary", ("/w==", {"n": 10}), ('{"k": "AAE="}', {"n": 11}), ("gA==", None), ('{"k": "gQ=="}', None), ("?", None))
        send("string", ("", {"k": "XHg0MQ==", "n": 12}))
        self.daemon.stop()
        self.deploy_sink(mode="upsert", native_types=True)
        self.assertIn("2 dead letters", self.run_job(code=1))
        self.assertEqual(self.select("length(k), n", "t ORDER BY k"), [["0", "5"], ["2", "11"], ["4", "12"], ["1", "10"]])

    def test_native_types_read_other_spellings_and_widen_a_date(self):
        self.deploy_sink(native_types=True)
        self.deploy_stream("a", "t", "struct<at: date, b: boolean, x: double>", {"at": "2024-01-02", "b": "TRUE", "x": "+.5"})
        self.run_job()
        self.deploy_stream("b", "t", "struct<at: timestamptz>", {"at": "2024-01-02 10:00:00 UTC"}, {"at": "2024-01-02 11:00:00 +0100"})
        self.run_job()
        self.assertEqual(self.select("count(*)", "t WHERE at = '2024-01-02 10:00:00'"), [["2"]])
        self.assertEqual(self.select("x", "t WHERE b AND at = '2024-01-02'"), [["0.5"]])

    def test_native_types_never_become_text(self):
        self.deploy_sink(native_types=True)
        self.deploy_source("csv", "c", format="csv", **{"csv.infer_types": True})
        self.daemon.write("csv-1", "id,n\n1,9\n")
        self.run_job()
        self.daemon.write("csv-2", "id,n\n2,10\n2.5,n/a\n")
        self.daemon.write("rows-1", '{"id": 1, "b": true, "n": 1}\n{"id": 2.5, "b": "yes", "n": "007"}\n')
        self.deploy_source("rows", "t")
        self.assertIn("do not fit column c.n", self.run_job(code=1))
        self.assertEqual(self.select("max(n), max(_sluice_original_n), max(id)", "c"), [["10", "n/a", "2.5"]])
        self.assertEqual(self.select("b, _sluice_original_b, n, _sluice_original_n", "t WHERE id = 2.5"), [[None, "yes", "7", "007"]])

    def test_a_redeclared_number_keeps_its_text(self):
        self.deploy_sink(native_types=True)
        self.deploy_stream("old", "t", "struct<id: int64, n: int64, x: double>", {"id": 1, "n": 1, "x": "1.50"})
        self.run_job()
        self.deploy_stream("new", "t", "struct<id: int64, n: string, x: string>", {"id": 2, "n": "2", "x": "2"}, {"id": 3, "n": "1e3", "x": "1.10"})
        self.run_job()
        self.assertEqual(self.select("n, _sluice_original_n, x, _sluice_original_x", "t ORDER BY id"),
                         [["1", None, "1.5", None], ["2", None, "2", None], ["1000", "1e3", "1.1", "1.10"]])

    def test_a_redeclared_number_keeps_its_text_in_a_row_block(self):
        self.deploy_sink(native_types=True)
        self.deploy_source("csv", "t", format="csv", **{"csv.infer_types": True})
        self.daemon.write("csv-1", "id,x\n0,1.25\n")
        self.run_job()
        self.daemon.write("csv-2", "id,x\n1,007\n" + "2,1.10\n" * 100)
        self.assertIn("file.column_retyped", self.run_job(code=1))
        self.assertEqual(self.select("count(*)", "t WHERE _sluice_original_x = '1.10'"), [["100"]])

    def test_an_existing_column_rounds_nothing(self):
        self.sql(f"CREATE TABLE t (x decimal(5,1), n int, at {self.seconds})")
        self.deploy_sink()
        self.daemon.write("csv-1", "x,n,at\n1.50,,2024-01-01 10:00:00.000\n19.99,,\n,0.5,\n,,2024-01-01 10:00:00.5\n")
        self.deploy_source("csv", "t", format="csv", **{"csv.infer_types": True})
        self.assertIn("dead letter", self.run_job(code=1))
        self.assertEqual(self.select("x", "t"), [["1.5"]])

    def test_each_stream_has_its_own_key_and_names(self):
        self.deploy_sink(mode="upsert")
        self.deploy_stream("a", "by_id", 'table "a" key("id") struct<id: int64, v: string>', {"id": 1, "v": "old"}, {"id": 1, "v": "new"})
        self.deploy_stream("b", "no_key", 'table "b" struct<n: int64, tags: list<string>, doc: struct<a: int64>, f: double>',
                           *[{"n": 1, "tags": ["a"], "doc": {"a": 1}, "f": 0.5}] * 2)
        self.deploy_stream("c", "t" * 80, f'table "c" key("{LONG}1") struct<"{LONG}1": string, "{LONG}2": date>',
                           *[{LONG + "1": key, LONG + "2": "2024-01-01"} for key in "aAa"])
        self.run_job()
        self.assertEqual(self.select("v", "by_id"), [["new"]])
        self.assertEqual(self.select("n, f", "no_key"), [["1", "0.5"]] * 2)
        [[table]] = self.select("table_name", "information_schema.tables WHERE table_name LIKE 'tttt%'")
        self.assertRegex(table, "^t{54}_[0-9a-f]{8}$")
        self.assertEqual(self.select("count(*)", table), [["2"]])
        key, day = self.types(table).items()
        self.assertRegex(f"{key[0]} {day[0]} {day[1]}", "^é{27}_[0-9a-f]{8} é{27}_[0-9a-f]{8} date$")

    def test_an_upsert_of_a_file_without_a_key_is_not_silent(self):
        self.daemon.write("csv-1", "id,v\n1,old\n1,new\n")
        self.deploy_source("csv", "t", format="csv", **{"csv.infer_types": True})
        self.deploy_sink(mode="upsert", infer_types=True)
        self.assertIn("key_columns", self.run_job(code=1))
        self.deploy_sink(mode="upsert")
        self.assertIn("so they are appended", self.run_job(code=1))
        self.assertEqual(self.select("v", "t ORDER BY v"), [["new"], ["old"]])

    def test_inferred_columns_follow_later_values(self):
        self.deploy_sink(mode="upsert", key_columns=["id"], native_types=True, infer_types=True)
        rows = [{"id": 1, "n": 1, "quoted": 1, "day": "2026-03-01", "late": None, "never": None, "xmin": 5},
                {"id": 2, "n": 2.5, "quoted": "2.5", "day": "2026-03-01T10:30:00Z", "late": 7, "never": None},
                {"id": 3, "late": 9}, {"id": 3, "late": None}, {"id": "a4"}]
        self.daemon.write("rows-1", "".join(json.dumps(row) + "\n" for row in rows))
        self.deploy_source("rows", "t")
        self.run_job()
        self.assertEqual([name.rstrip("_") for name in self.types("t")], ["id", "n", "quoted", "day", "xmin", "late"])
        self.assertEqual(self.select("id", "t WHERE n = 2.5 AND quoted = 2.5 AND day > '2026-03-01 10:00:00'"), [["2"]])
        self.assertEqual(self.select("id, late", "t ORDER BY id"), [["1", None], ["2", "7"], ["3", None], ["a4", None]])

    def test_a_null_replaces_the_value_in_a_column_that_someone_else_has_added(self):
        self.deploy_sink(mode="upsert", key_columns=["id"], native_types=True, infer_types=True)
        self.daemon.write("rows-1", '{"id": 1, "note": null}\n')
        self.deploy_source("rows", "t")
        self.daemon.start()
        wait_for(lambda: self.daemon.delivered("out") == 1, "the first row")
        self.sql("ALTER TABLE t ADD note text; UPDATE t SET note = 'old'")
        self.daemon.write("rows-2", '{"id": 1, "n": null, "note": null}\n')
        wait_for(lambda: self.daemon.delivered("out") == 2, "the second row")
        self.assertEqual(self.select("id, note", "t"), [["1", None]])

    def test_other_spellings_of_values_that_fit_are_stored(self):
        self.sql(f"CREATE TABLE t (x float4, at {self.seconds})")
        self.deploy_sink(allow_approximation=False)
        self.daemon.write("rows-1", '{"x": 1234570000, "at": "2024.03.15 10:30:00"}\n{"x": ".5"}\n{"x": 16777217}\n')
        self.deploy_source("rows", "t")
        self.assertIn("1 dead letter", self.run_job(code=1))
        self.assertEqual(self.select("at", "t WHERE x > 1e9") + self.select("x", "t WHERE x < 1e9"), [["2024-03-15 10:30:00"], ["0.5"]])


class PostgresTables(RowTables, unittest.TestCase):
    plugin, ten, seconds = "postgres_sink", "10", "timestamp(0)"
    csv_types = ["bigint", "numeric", "text", "boolean", "text", "numeric", "date", "timestamp with time zone", "bigint", "bigint", "bigint"]
    take_over = "ALTER TABLE t ALTER owned TYPE int"

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres(timezone="UTC"))

    def create_database(self):
        self.server.sql("postgres", f"CREATE DATABASE {self.name}")

    def address(self):
        return {"connection": self.server.uri(self.name)}

    def sql(self, script):
        return self.server.sql(self.name, script).splitlines()

    def select(self, columns, rest):
        texts = ", ".join(f"{column}::text" for column in columns.split(", "))
        return [json.loads(line) for line in self.sql(f"SELECT json_build_array({texts}) FROM {rest}")]

    def types(self, table):
        return dict(self.select("column_name, data_type", f"information_schema.columns WHERE table_name = '{table}' ORDER BY ordinal_position"))

    def test_a_long_field_finds_the_column_that_the_server_has_cut(self):
        self.sql(f'CREATE TABLE t ("{LONG}" int)')
        self.daemon.write("rows-1", json.dumps({LONG: 7}) + "\n")
        self.deploy_source("rows", "t")
        self.daemon.deploy("out", connector_file("out", self.plugin, 'topic = "t"', **self.address()))
        self.run_job()
        self.assertEqual(self.sql("TABLE t"), ["7"])


class MysqlTables(RowTables, unittest.TestCase):
    plugin, ten, seconds = "mysql_sink", "10.00", "datetime"
    csv_types = ["bigint(20)", "decimal(65,2)", "longtext", "tinyint(1)", "longtext", "decimal(65,0)", "date", "datetime(6)", *["bigint(20)"] * 3]
    take_over = "ALTER TABLE t MODIFY owned int"

    def create_database(self):
        self.sql = Target(shared_mariadb(), self.name)

    def address(self):
        return {"host": "127.0.0.1", "port": self.sql.server.port, "user": "sluice", "password": PASSWORD, "database": self.name}

    def select(self, columns, rest):
        return self.sql.select(", ".join(f"CAST({column} AS CHAR)" for column in columns.split(", ")), rest)

    def types(self, table):
        return self.sql.columns(table)

    def test_values_are_never_rounded(self):
        self.deploy_sink(mode="upsert", key_columns=["id"])
        self.daemon.write("plain-1", '{"id": 1, "n": 10, "code": 7}\n{"id": "b", "n": 19.99, "code": "007"}\n')
        self.deploy_source("plain", "plain")
        self.deploy_stream("lying", "lying", "struct<id: int64, n: decimal(38,2), day: date>",
                           {"id": 1, "n": 0.5, "day": "2024-01-01"}, {"id": 2, "n": 0.125, "day": "2024-01-01 10:00:00"})
        self.run_job()
        self.assertEqual(self.select("id, n = 19.99, code", "plain ORDER BY id"), [["1", "0", "7"], ["b", "1", "007"]])
        self.assertEqual(self.select("n = 0.125, day", "lying ORDER BY id"), [["0", "2024-01-01"], ["1", "2024-01-01 10:00:00"]])


if __name__ == "__main__":
    main()
