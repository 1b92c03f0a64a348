# SPDX-License-Identifier: Apache-2.0
"""s3_sink with native_types keeps a column's type whatever its values are. Usage: native_types_test.py BUILD_DIR [unittest arguments]"""
import json
import tempfile
from datetime import date, datetime
from decimal import Decimal

import pyarrow.parquet as pq

from tests.integration.taps import singer_test as singer
from tests.integration.taps.tap_fixture import Tap
from tests.servers.parquet import table_test
from tests.servers.parquet.upsert_test import described, rows, schema
from tests.support.command_line import main
from tests.support.minio_server import SECRET, USER, Minio, isolate_from_aws

PRICES = {"sluice.schema": "key(id) struct<id: int64, price: decimal>"}


class NativeTypes(table_test.TableTest):
    def plain(self, name):
        """The rows that both readers give with default options."""
        found = pq.read_table(self.root / "lake" / name).to_pylist()
        self.assertCountEqual(self.db.sql(f"FROM read_parquet('{self.root}/lake/{name}')").to_arrow_table().to_pylist(), found)
        return found

    def prices(self, name="t"):
        return {row["id"]: row["price"] for row in self.plain(name)}

    def test_plain_readers_work_when_the_first_file_has_originals(self):
        self.start(["t"], native_types=True, path_template="{topic}/g={field.g}")
        self.write("t", {"id": 1, "g": "b", "price": 9.5}, {"id": 2, "g": "a", "price": "0.33333333333333333333"}, headers=PRICES)
        self.assertEqual([(each["code"], each["severity"]) for each in self.daemon.status("out")["conditions"]], [("value.rounded", "info")])
        self.write("t", {"id": 3, "g": "a", "price": "NaN"}, {"id": 4, "g": "a", "price": "x", "_sluice_original_price": "sent"}, headers=PRICES)
        self.assertEqual(self.prices(), {1: Decimal("9.5"), 2: Decimal("0.333333333333333333"), 3: None, 4: None})
        self.assertEqual(self.query("SELECT _sluice_original_price FROM lake ORDER BY id"), [(None,), ("0.33333333333333333333",), ("NaN",), ("sent",)])
        self.assertEqual(list(self.warnings()), [("value.replaced", "t.price")])

    def test_a_bucket_gets_columns_files_which_count_as_no_record(self):
        isolate_from_aws()
        server = Minio(self.enterContext(tempfile.TemporaryDirectory(prefix="sluice-parquet-")))
        self.addCleanup(server.kill)
        self.addCleanup(server.s3.close)
        server.start()
        server.s3.create_bucket(Bucket="lake")
        self.start(["t"], native_types=True, path_template="a/{topic}", directory=None, bucket="lake", url=server.endpoint,
                   aws={"access_key_id": USER, "secret_access_key": SECRET})
        self.write("t", {"id": 1, "price": "NaN"}, headers=PRICES)
        first, data = (entry["Key"] for entry in server.s3.list_objects_v2(Bucket="lake", Prefix="a/t/")["Contents"])
        self.assertEqual(first, data.replace(".parquet", ".columns.parquet"))
        action = "/api/v1/connectors/out/actions/check_files"
        self.assertRegex(str(self.daemon.http_post(action, "{}")), r"records_max.: ?1\b")
        server.s3.delete_object(Bucket="lake", Key=data)
        self.assertIn(data, str(self.daemon.http_post(action, "{}")))

    def test_a_log_of_changes_keeps_originals_in_its_rows(self):
        headers = {"sluice.columns": '{"id":[23,-1,1],"price":[1700,-1,0]}'}
        for price in ("NaN", "1.5"):
            self.start(["t"], native_types=True)
            self.write("t", {"before": None, "after": {"id": 1, "price": price}, "source": {"table": "t"}, "op": "c"}, headers=headers)
        self.assertEqual([row["after"]["price"] for row in self.plain("t")], [None, Decimal("1.5")])
        self.assertCountEqual(self.query("SELECT after._sluice_original_price FROM lake"), [("NaN",), (None,)])
        self.assertEqual(list(self.warnings()), [("value.replaced", "t.price")])

    def test_each_type_stores_its_nearest_value(self):
        cases = [("int32", -2.5, -3, "-2.5"), ("int32", 1 << 40, None, str(1 << 40)), ("boolean", "maybe", None, "maybe"), ("boolean", 1, True, None),
                 ("double", "0.33333333333333333333", 1 / 3, "0.33333333333333333333"), ("float", 16777217, 16777216, "16777217"),
                 ("decimal(50,0)", 10**37, 10**37, None), ("decimal(65,30)", "1e-19", 0, "1e-19"), ("binary", "?", None, "?"),
                 ("date", "0000-00-00", None, "0000-00-00"), ("date", "1960-01-02 03:04", date(1960, 1, 2), "1960-01-02 03:04"),
                 ("string", {"a": 1}, '{"a":1}', None), ("list<int64>", [1, "x", [2], 3], [1, None, None, 3], '[1,"x",[2],3]'),
                 ("list<int64>", "{{1},{2}}", None, "{{1},{2}}"), ("list<int64>", "[0:1]={1,2}", [1, 2], "[0:1]={1,2}"),
                 ("list<string>", r'{"a\"","b\""}', ['a"', 'b"'], None), ("map<int64>", {"a": "x", "b": 1}, [("a", None), ("b", 1)], '{"a":"x","b":1}'),
                 ("struct<a: int64>", {"a": "x"}, {"a": None}, '{"a":"x"}'), ("struct<a: int64>", 7, None, "7")]
        columns = ", ".join(f"c{n}: {case[0]}" for n, case in enumerate(cases))
        letters = self.convert([{}, {f"c{n}": case[1] for n, case in enumerate(cases)}, {"own": "x"}], described(f"struct<{columns}, own: int64>"),
                               native_types=True, parquet={"columns": {"own": "int32"}})
        row = pq.read_table(self.files()[-1]).to_pylist()[-1]
        self.assertEqual([(*case[:2], row[f"c{n}"], row.get(f"_sluice_original_c{n}")) for n, case in enumerate(cases)], cases)
        self.assertEqual(list(letters), [2])

    def test_upserts_need_an_exact_key_and_leave_no_unused_file(self):
        self.start(["t"], native_types=True, mode="upsert")
        self.write("t", {"id": 1, "price": "NaN"}, {"id": 1.4, "price": 5}, headers=PRICES)
        self.start(["t"], native_types=True, mode="upsert")
        self.write("t", {"id": 2, "price": 2}, headers=PRICES)
        self.assertEqual(self.prices(), {1: None, 2: 2})
        self.write("t", {"id": 1, "price": 1}, headers=PRICES)
        self.assertEqual((self.prices(), len(self.files())), ({1: 1, 2: 2}, 2))
        self.assertIn("value.key", self.finish()[1])

    def test_an_upsert_key_without_a_precision_has_20_whole_digits(self):
        self.start(["t"], native_types=True, mode="upsert")
        self.write("t", {"id": 10**20 - 1, "price": 1}, {"id": 10**20, "price": 2}, headers={"sluice.schema": "key(id) struct<id: decimal, price: decimal>"})
        self.assertEqual(self.prices(), {10**20 - 1: 1})
        self.assertIn("value.key", self.finish()[1])

    def test_a_longer_upsert_key_can_be_declared_as_text(self):
        for price in (1, 2):
            self.start(["t"], native_types=True, mode="upsert", parquet={"columns": {"id": "string"}})
            self.write("t", {"id": 10**40, "price": price}, headers={"sluice.schema": "key(id) struct<id: decimal, price: decimal>"})
        self.assertEqual(self.prices(), {str(10**40): 2})

    def test_a_directory_keeps_its_types_through_a_full_refresh(self):
        def run(price, *names):
            return [line for name in names for line in (schema(name, price={"type": "number"}), *rows(name, 1, price=price))] + [singer.state({})]

        tap = Tap(self.daemon, "tap", "singer_source", singer.catalog(singer.entry("old")), [run(0.5, "old"), run(1e-30, "old"), run(1.5, "old")])
        tap.configure(records="changes", sync_modes={"old": "FULL_TABLE"})
        found = []
        for is_first in (True, False, False):
            for key, native_types in (("text", not is_first), ("native", is_first)):
                self.deploy(key, '{ stream = "tap", topic_pattern = "*" }', mode="upsert", existing_files="fail", path_template=key, native_types=native_types)
            self.drain()
            found.append((type(self.prices("text")[1]), self.prices("native")[1], len(self.files())))
        self.assertEqual(found, [(str, Decimal("0.5"), 2), (str, 0, 3), (str, Decimal("1.5"), 2)])


class Edition3(table_test.TableTest):
    def test_a_time_is_a_time_and_no_row_is_lost(self):
        lines = [{"id": 1, "seen": "2026-03-01T09:00:00+02:00", "day": "2026-03-01", "amount": None, "n": 1, "never": None, "log": {"on": "2026-03-01"}},
                 {"id": 2, "seen": "n/a", "amount": 19.9, "n": "n/a", "log": {"on": "n/a", "never": None}},
                 {"id": 3, "seen": "2026-03-01T09:00:00.000000001Z", "day": "2026-03-02 12:00:00", "amount": 100, "n": 1.5},
                 {"id": 4, "seen": "2026-03-01T06:00:00", "day": "2026-03-03", "amount": "007"}]
        self.assertEqual(self.convert(lines, "edition = 3"), {})
        self.assertEqual(pq.read_table(self.root / "lake/t").column_names, ["id", "seen", "day", "amount", "n", "log"])
        self.assertEqual(self.types("seen, day, log"), {"seen": "TIMESTAMP WITH TIME ZONE", "day": "TIMESTAMP", "log": 'STRUCT("on" DATE)'})
        self.assertEqual(self.query("SELECT max(amount), round(sum(amount), 9), max(n), sum(n), count(seen) FILTER (seen >= '2026-03-01 07:00Z') FROM lake"),
                         [(100, 126.9, 1.5, 2.5, 2)])
        self.assertEqual(self.query("SELECT day, _sluice_original_seen, _sluice_original_n, _sluice_original_amount, _sluice_original_log FROM lake ORDER BY id"), [
            (datetime(2026, 3, 1), None, None, None, None), (None, "n/a", "n/a", None, '{"on":"n/a","never":null}'),
            (datetime(2026, 3, 2, 12), lines[2]["seen"], None, None, None), (datetime(2026, 3, 3), lines[3]["seen"], None, "007", None)])

    def test_the_fields_beside_a_description_keep_their_types_after_a_restart(self):
        partial = {"sluice.schema": "struct<code: int32>"}
        for rows_of_run in ([{"code": 1, "amount": 19.9, "seen": "2026-03-01T09:00:00Z"}], [{"code": 2, "amount": 100, "seen": None}, {"code": 3, "seen": "n/a"}]):
            self.start(["t"], top="edition = 3")
            self.write("t", *rows_of_run, headers=partial)
        self.assertEqual(self.db.sql(f"SELECT max(amount), count(seen), count(*) FROM '{self.root}/lake/t/*.parquet'").fetchall(), [(100, 1, 3)])
        self.assertEqual(list(self.warnings()), [("value.replaced", "t.seen")])

    def test_only_a_new_directory_gets_the_new_types(self):
        columns = {"sluice.columns": json.dumps({"id": ["mysql:bigint unsigned", -1, 1, 1700, (20 << 16) + 4], "price": [1700, -1, 0]})}
        row = {"id": 2**64 - 1, "price": "37.5", "seen": "2026-03-01"}
        self.start(["old", "plain"], top="edition = 2")
        self.write("old", row, headers=columns)
        self.write("plain", row | {"id": 1})
        self.start(["old", "plain", "new"], top="edition = 3")
        self.write("old", row, headers=columns)
        self.write("plain", row | {"id": 2}, headers={"sluice.schema": "struct<seen: date>"})
        self.assertEqual([len(self.table(name)) for name in ("old", "plain")], [2, 2])
        self.write("new", row, row | {"id": -1, "price": "0.0000000015"}, headers=columns)
        found = {name: self.db.sql(f"SELECT id, price, seen FROM '{self.root}/lake/{name}/*.parquet'").types for name in ("old", "new")}
        self.assertEqual(found, {"old": ["DECIMAL(20,0)", "DECIMAL(38,18)", "VARCHAR"], "new": ["UBIGINT", "DECIMAL(38,9)", "DATE"]})
        stored = self.db.sql("SELECT id, (price * price)::double, _sluice_original_id, _sluice_original_price "
                             f"FROM read_parquet('{self.root}/lake/new/*.parquet', union_by_name = true) ORDER BY id").fetchall()
        self.assertEqual(stored, [(2**64 - 1, 1406.25, None, None), (None, 4e-18, "-1", "0.0000000015")])


if __name__ == "__main__":
    main()
