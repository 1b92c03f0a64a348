# SPDX-License-Identifier: Apache-2.0
"""delta_sink on MinIO and on local files, read by DuckDB."""
import json
import os
import ssl
import unittest

from tests.servers.delta.lake import PYTHON, query
from tests.servers.matrix.destinations import Delta
from tests.servers.matrix.ends import TABLE
from tests.servers.sink_cases import AppendingSinkCases
from tests.support.catalogue import run
from tests.support.certificates import Certificates
from tests.support.command_line import BUILD, PROGRAM, SOURCE, main
from tests.support.quiet_server import QuietHandler, QuietServer

CREATE = """import sys, deltalake, pyarrow as pa
columns = [pa.field("id", pa.int8(), False), ("city", pa.string()), ("at", pa.struct({"x": pa.float64()})), ("tags", pa.map_(pa.string(), pa.int32()))]
deltalake.DeltaTable.create(sys.argv[1], pa.schema(columns), partition_by=["city"])"""
CREATE_GENERATED = """import sys, deltalake, pyarrow as pa
day = pa.field("day", pa.date32(), False, {"delta.generationExpression": "CAST(ts AS DATE)"})
deltalake.DeltaTable.create(sys.argv[1], pa.schema([("ts", pa.timestamp("us", "UTC")), day, ("id", pa.int64())]), partition_by=sys.argv[2:])"""
ADD_300_MB = """import os, sys, deltalake, pyarrow as pa
for _ in range(6):
    deltalake.write_deltalake(sys.argv[1], pa.table({"price": [1] * 100_000, "text": [os.urandom(250).hex() for _ in range(100_000)]}), mode="append")"""
APPEND_ONLY = 'import sys, deltalake; deltalake.DeltaTable(sys.argv[1]).alter.set_table_properties({"delta.appendOnly": "true"})'


class Sink(AppendingSinkCases, unittest.TestCase):
    destination, refusal = Delta, "403"

    @property
    def wrong_login(self):
        return {"s3": self.addresses["s3"] | {"secret_access_key": "outdated-key"}}

    def test_the_copy_command_loads_a_file(self):
        self.daemon.write("teas.csv", "id,zip\n1,01067\n2,10115\n")
        copy = ["env", f"XDG_STATE_HOME={self.daemon.root}", PROGRAM, "copy", self.daemon.root / "teas.csv"]
        run(*copy, f"delta+file://{self.daemon.root}/lake", "--append")
        self.assertTrue((self.daemon.root / "lake/teas/_delta_log").is_dir())
        options = [f"--destination-option=s3.{name}={value}" for name, value in self.addresses["s3"].items()]
        run(*copy, "delta+" + self.addresses["url"], "--append", "--table", TABLE, *options)
        self.assertEqual(self.end.rows("SELECT zip FROM t ORDER BY id"), [{"zip": "01067"}, {"zip": "10115"}])

    def test_conformance(self):
        run("env", f"DELTA_SETTINGS={json.dumps(self.addresses)}", f"PYTHONPATH={SOURCE}/sdk/python:{BUILD}/plugins",
            f"PATH={BUILD}/bin:{os.environ['PATH']}", PYTHON, "-m", "pytest", "-q", "--tb=short", "-p", "no:cacheprovider",
            SOURCE / "tests/servers/delta/conformance.py")

    def test_tls_verifies_the_server(self):
        class Denies(QuietHandler):
            def do_GET(self):
                self.answer(403)

        tls, context = Certificates(self.daemon.root), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(tls.cert, tls.key)
        server = QuietServer(Denies, context)
        self.addCleanup(server.stop)
        for ca in tls.other_ca, tls.ca:
            self.job(s3=self.addresses["s3"] | {"endpoint": server.url}, tls={"ca_file": ca})
            said = self.daemon.cli("doctor", code=1)
            self.assertEqual("403 Forbidden" in said, ca == tls.ca, said)

    # github.com/delta-io/kafka-delta-ingest/pull/221
    def test_json_gets_types_and_new_columns_and_keeps_its_nulls(self):
        self.job(url=None, s3=None, directory="../my lake")
        self.drain([{"id": 1, "price": 2, "a b": "x", "more": {"a": [1]}, "late": None}, {"id": 2, "price": 2.5, "a b": None}])
        self.drain([{"id": 3, "late": "2026-03-25T10:00:00", "at": "2026-03-25T10:00:00.123456789+01:00"}])
        rows = query(self.daemon.root / "my lake" / TABLE, "FROM t ORDER BY id")
        self.assertEqual([{name: value for name, value in row.items() if value is not None} for row in rows], [
            {"id": 1, "price": 2, "a b": "x", "more": '{"a":[1]}'}, {"id": 2, "price": 2.5},
            {"id": 3, "late": "2026-03-25 10:00:00", "at": "2026-03-25 09:00:00.123456+00", "_sluice_original_at": "2026-03-25T10:00:00.123456789+01:00"}])

    def test_an_existing_table_rejects_only_the_rows_that_do_not_fit(self):
        table = self.daemon.root / "table"
        run(PYTHON, "-c", CREATE, table)
        self.job(url=table.as_uri(), s3=None, batching={"flush_interval": "100ms"})
        good = [{"id": 1, "city": "São Paulo/SP", "at": {"x": 1.5}, "tags": {"a": 1}}, {"id": 2, "city": None, "at": None, "tags": None}]
        bad = [{"id": 1.5}, {"id": 300}, {"city": "x"}, {"id": 3, "City": "x"}, {"id": 4, "at": {"y": 1}}, {"id": 5, "new": "\ud800"}]
        errors = self.dead_letters("".join(json.dumps(row) + "\n" for row in [good[0], *bad, good[1]]))
        self.assertEqual(query(table, "FROM t ORDER BY id"), good)
        self.assertRegex("".join(errors), "1.5 does not fit the column id.*300 does not.*null does not.*only in case.*column at")

    # github.com/delta-io/delta-rs/issues/2355 and 4082
    def test_a_partitioned_table_with_a_required_mixed_case_column_gains_columns(self):
        table = self.daemon.root / "table"
        run(PYTHON, "-c", CREATE.replace('"id"', '"orderId"'), table)
        self.job(url=table.as_uri(), s3=None)
        self.drain([{"orderId": 1, "city": "x"}])
        self.drain([{"orderId": 2, "city": "x", "a.b": 5}])
        self.assertEqual(query(table, 'SELECT orderId, "a.b" FROM t ORDER BY 1'), [{"orderId": 1, "a.b": None}, {"orderId": 2, "a.b": 5}])

    def test_a_fraction_widens_a_stored_column_of_integers(self):
        self.job(url=None, s3=None, directory="../lake")
        self.drain([{"id": n, "price": 10, "name": f"item {n}", "more": {"a": [n]}} for n in range(50_000)])
        self.drain([{"id": -1, "price": 19.99, "late": 1}])
        self.drain([{"id": -2, "price": 5, "late": 0.5}])
        self.assertEqual(query(self.daemon.root / "lake" / TABLE, "SELECT count(DISTINCT id) AS ids, count(name) AS names, "
                                                                  "round(sum(price), 2) AS total, sum(late) AS late FROM t"),
                         [{"ids": 50_002, "names": 50_000, "total": 500_024.99, "late": 1.5}])

    def test_a_large_table_is_rewritten_within_the_memory_limit(self):
        table = self.daemon.root / "lake" / TABLE
        self.job(url=None, s3=None, directory="../lake")
        self.drain([{"price": 10, "text": "x"}])
        run(PYTHON, "-c", ADD_300_MB, table)
        self.drain([{"price": 0.5}])
        self.assertNotIn("plugin.process_ended", self.daemon.log())
        self.assertEqual(query(table, "SELECT count(text) AS texts, sum(price) AS total FROM t"), [{"texts": 600_001, "total": 600_010.5}])

    def test_a_column_follows_its_source_from_int_to_bigint(self):
        origin, source = self.from_postgres("id int PRIMARY KEY, tags text[], data bytea")
        origin.sql("INSERT INTO data VALUES (now(), 1, '{x}', 'ab')")
        self.job(source)
        self.drain()
        origin.sql("ALTER TABLE data ALTER id TYPE bigint; INSERT INTO data VALUES (now(), 3000000000)")
        self.drain()
        self.assertEqual(self.end.rows("SELECT DISTINCT id, typeof(id) AS type, concat_ws(' ', tags, data) AS rest FROM t ORDER BY id"),
                         [{"id": 1, "type": "BIGINT", "rest": "[x] ab"}, {"id": 3_000_000_000, "type": "BIGINT", "rest": ""}])

    def test_an_append_only_table_is_not_rewritten(self):
        table = self.daemon.root / "lake" / TABLE
        self.job(url=None, s3=None, directory="../lake", batching={"flush_interval": "100ms"})
        self.drain([{"price": 10}])
        run(PYTHON, "-c", APPEND_ONLY, table)
        self.append([{"price": 19.99}, {"price": 20}])
        self.daemon.spawn("--until-drained").wait(180)
        self.assertIn("19.99 does not fit the column price", self.daemon.log())
        self.assertEqual(query(table, "FROM t ORDER BY price"), [{"price": 10}, {"price": 20}])

    def test_a_table_partitioned_by_a_generated_column_is_filled_but_not_rewritten(self):
        table = self.daemon.root / "table"
        run(PYTHON, "-c", CREATE_GENERATED, table, "day")
        self.job(url=table.as_uri(), s3=None, batching={"flush_interval": "100ms"})
        self.drain([{"ts": "2026-03-25T10:00:00Z", "price": 10}])
        self.append({"ts": "2026-03-26T10:00:00Z", "price": price} for price in (19.99, 20))
        self.daemon.spawn("--until-drained").wait(180)
        self.assertIn("19.99 does not fit the column price", self.daemon.log())
        self.assertEqual(query(table, "SELECT day, price FROM t ORDER BY price"), [{"day": "2026-03-25", "price": 10}, {"day": "2026-03-26", "price": 20}])

    def test_the_table_computes_its_generated_columns(self):
        table = self.daemon.root / "table"
        run(PYTHON, "-c", CREATE_GENERATED, table)
        self.job(url=table.as_uri(), s3=None)
        self.drain([{"id": 1, "ts": "2026-03-25T10:00:00Z"}, {"id": 2, "ts": "2026-03-26T10:00:00Z", "day": "2020-01-01"}])
        self.drain([{"id": 3, "ts": "2026-03-26T11:00:00Z", "price": 10}])
        self.drain([{"id": 4, "ts": "2026-03-26T12:00:00Z", "price": 19.99}])
        self.assertEqual(query(table, "SELECT id, price FROM t WHERE day = '2026-03-26' ORDER BY id"),
                         [{"id": 2, "price": None}, {"id": 3, "price": 10}, {"id": 4, "price": 19.99}])
        self.assertEqual(list(query(table)[0]), ["ts", "day", "id", "price"])

    def test_a_database_row_keeps_its_types(self):
        origin, source = self.from_postgres("id int NOT NULL, price numeric(10,2), tags text[], day date, data bytea, span interval, more jsonb, u uuid, t time")
        origin.sql("""INSERT INTO data VALUES (now(), 1, 19.90, '{x,NULL}', '2026-03-25', 'ab', '1 hour', '[1]', gen_random_uuid(), '10:00')""")
        self.job(source)
        self.drain()
        self.assertEqual(self.end.rows("SELECT typeof(price) AS type, concat_ws(' ', price, tags, day + 1, data, span::int, more, len(u), t.t) AS row FROM t"),
                         [{"type": "DECIMAL(10,2)", "row": "19.90 [x, NULL] 2026-03-26 ab 3600 [1] 36 10:00:00"}])


if __name__ == "__main__":
    main()
