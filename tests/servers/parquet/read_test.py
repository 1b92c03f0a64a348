# SPDX-License-Identifier: Apache-2.0
"""file_source reads the Parquet files of DuckDB and pyarrow. Usage: read_test.py BUILD_DIR [unittest arguments]"""
import os
import random
from datetime import datetime
from decimal import Decimal
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq

from tests.servers.parquet.lake import LakeTest, exact_json
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.seed import choose_seed


def numbered(first, end):
    return pa.table({"id": range(first, end), "text": [f"row {n}" for n in range(first, end)]})


class Read(LakeTest):
    def setUp(self):
        super().setUp()
        self.source()
        self.daemon.deploy("out", connector("out", "file_sink", "s/t", config='path = "../rows"\nformat = "raw"'))

    def rows(self):
        path = self.root / "rows"
        return [exact_json(line) for line in path.read_bytes().split(b"\n")[:-1]] if path.exists() else []

    def wait_for_rows(self, count):
        self.wait(lambda: self.daemon.delivered("out") >= count, f"{count} rows")
        return self.rows()

    def problems(self):
        return {os.path.basename(each["subject"]): each["text"] for each in self.daemon.status("in")["conditions"] if each["code"] == "file.unreadable"}

    def test_duckdb_types(self):
        values = {
            "18446744073709551615::ubigint": 2**64 - 1, "(-128)::tinyint": -128, "(-9223372036854775808)::bigint": -2**63,
            "12.34::decimal(9,2)": Decimal("12.34"), "'-0.000000000000000001'::decimal(38,18)": Decimal("-1e-18"), "0.1::float": Decimal("0.1"),
            "'-inf'::double": "-Infinity", "'2024-03-01 10:00:00.5+02'::timestamptz": "2024-03-01T08:00:00.500000Z",
            "'1969-12-31 23:59:59.999999999'::timestamp_ns": "1969-12-31T23:59:59.999999999", "'infinity'::timestamp": "infinity",
            "null::timestamp": None, "'0044-03-15 (BC)'::date": "-0043-03-15", "'24:00:00'::time": "24:00:00.000000", r"'\x00\xff'::blob": "AP8=",
            "'00112233-4455-6677-8899-aabbccddeeff'::uuid": "00112233-4455-6677-8899-aabbccddeeff", """'{"a": [1.10]}'::json""": {"a": [Decimal("1.10")]},
            "[[1, null], [], null]": [[1, None], [], None], "{'a': {'b': [{'c': 'é\"'}]}, 'n': null::int}": {"a": {"b": [{"c": 'é"'}]}, "n": None},
            "map {'k': 1}": {"k": 1}, "map {1: 'v'}": [[1, "v"]], "'b'::enum('a', 'b')": "b", "true": True}
        columns = ", ".join(f"{sql} AS c{n}" for n, sql in enumerate(values))
        for version in ("V1", "V2"):
            self.db.execute(f"COPY (SELECT {columns}) TO '{self.root}/in/{version}' (FORMAT parquet, PARQUET_VERSION {version})")
        self.drain()
        self.assertEqual([list(row.values()) for row in self.rows()], [list(values.values())] * 2)

    def test_pyarrow_types_and_codecs(self):
        long = "more than twelve bytes"
        values = [(pa.dictionary(pa.int8(), pa.string()), "a", "a"), (pa.large_string(), long, long), (pa.string_view(), long, long),
                  (pa.binary(2), b"\0\xff", "AP8="), (pa.decimal256(76, 2), Decimal(f"-{'9' * 74}.99"), Decimal(f"-{'9' * 74}.99")),
                  (pa.float16(), 1.5, 1.5), (pa.uint32(), 2**32 - 1, 2**32 - 1), (pa.large_list(pa.int8()), [-1], [-1]),
                  (pa.timestamp("ms", "Asia/Tokyo"), 1, "1970-01-01T00:00:00.001Z"), (pa.duration("ms"), -90_000_500, "-25:00:00.500"),
                  (pa.date64(), 86_400_000, "1970-01-02"), (pa.time32("ms"), 1, "00:00:00.001"), (pa.null(), None, None)]
        table = pa.table({f"c{n}": pa.array([None, value], kind) for n, (kind, value, _) in enumerate(values)})
        codecs = ["none", "snappy", "gzip", "brotli", "zstd", "lz4"]
        for codec in codecs:
            pq.write_table(table, self.root / f"in/{codec}.parquet", compression=codec, use_compliant_nested_type=codec != "gzip")
        self.drain()
        self.assertEqual([list(row.values()) for row in self.rows()], [[None] * len(values), [value for *_, value in values]] * len(codecs))

    def test_row_blocks_expand_to_the_same_records(self):
        values = ["n", "n::ubigint + 18446744073709550000", "n::decimal(9,2)", "n / 7", "CASE WHEN n % 3 = 0 THEN 'nan'::double END", "n % 2 = 0",
                  "'2024-03-01 10:00:00.5+02'::timestamptz", "'0044-03-15 (BC)'::date", "'24:00:00'::time", r"'\x00\xff'::blob", "null::int",
                  "'00112233-4455-6677-8899-aabbccddeeff'::uuid", """['', 'null', 'é "a" \\', chr(10) || chr(1), null][n % 5 + 1]"""]
        columns = ", ".join(f"{sql} AS c{n}" for n, sql in enumerate(values))
        self.db.execute(f"COPY (SELECT {columns} FROM range(1500) t(n)) TO '{self.root}/in/duckdb' (FORMAT parquet)")
        pq.write_table(pa.table({'a "b"': pa.array(["x\ty", None, "z"] * 100).dictionary_encode()}), self.root / "in/pyarrow")
        # A source with a transform sends no blocks.
        step = 'transforms = [{ type = "filter", drop = { tombstone = true } }]'
        self.daemon.deploy("plain", connector("plain", "file_source", "s/plain", step, 'paths = ["../in/*"]'))
        self.daemon.deploy("records", connector("records", "file_sink", "s/plain", config='path = "../records"\nformat = "raw"'))
        self.drain()
        self.assertEqual(len(self.rows()), 1800)
        self.assertCountEqual((self.root / "rows").read_bytes().split(b"\n"), (self.root / "records").read_bytes().split(b"\n"))

    def test_int96_keeps_nanoseconds_and_any_year(self):
        far = pa.array([[datetime(9999, 12, 31, 23, 59, 59, 999999), datetime(1, 1, 1)]], pa.list_(pa.timestamp("us")))
        table = pa.table({"far": far, "fine": pa.array([1_503_452_183_230_000_001], pa.timestamp("ns"))})
        pq.write_table(table, self.root / "in/spark.parquet", use_deprecated_int96_timestamps=True, store_schema=False)
        self.drain()
        self.assertEqual(self.rows(), [{"far": ["9999-12-31T23:59:59.999999", "0001-01-01T00:00:00.000000"], "fine": "2017-08-23T01:36:23.230000001"}])

    def test_a_repeated_large_value_is_decoded_in_small_batches(self):
        repeated = pa.DictionaryArray.from_arrays([0] * 1024, ["x" * 900_000])
        pq.write_table(pa.table({"text": repeated}), self.root / "in/small.parquet", store_schema=False)
        self.daemon.start()
        self.wait(lambda: self.daemon.delivered("out") >= 20, "the second batch")
        status = Path(f"/proc/{self.daemon.process.pid}/status").read_text()
        self.assertLess(int(status.split("VmHWM:")[1].split()[0]) * 1024, 1024 * 900_000)

    def test_bad_files_are_named_and_block_no_other(self):
        pq.write_table(numbered(0, 100), self.root / "whole", write_page_checksum=True, compression="none")
        whole = (self.root / "whole").read_bytes()
        (self.root / "in/a-truncated.parquet").write_bytes(whole[:-20])
        (self.root / "in/b-begun.parquet").write_bytes(whole[:4])
        (self.root / "in/c-corrupt.parquet").write_bytes(whole.replace(b"row 50", b"row 05"))
        pq.write_table(numbered(0, 0), self.root / "in/d-no-rows.parquet")
        pq.write_table(numbered(100, 200), self.root / "in/e-good.parquet")
        self.daemon.start()
        self.wait(lambda: len(self.problems()) == 3, "three conditions")
        self.assertEqual([row["id"] for row in self.wait_for_rows(100)], list(range(100, 200)))
        self.assertIn("truncated", self.problems()["a-truncated.parquet"])
        self.assertIn("checksum", self.problems()["c-corrupt.parquet"])
        with (self.root / "in/a-truncated.parquet").open("ab") as file:
            file.write(whole[-20:])
        self.assertEqual(sorted(row["id"] for row in self.wait_for_rows(200)), list(range(200)))
        self.wait(lambda: sorted(self.problems()) == ["b-begun.parquet", "c-corrupt.parquet"], "the cleared condition")

    def test_damaged_files_do_not_end_the_daemon(self):
        seed = choose_seed()
        rng = random.Random(seed)
        table = pa.table({"l": [[{"a": n, "b": str(n)}] * (n % 3) for n in range(50)], "d": pa.array(["x", "y"] * 25).dictionary_encode()})
        pq.write_table(table, self.root / "whole", compression="none", row_group_size=20)
        for number in range(100):
            data = bytearray((self.root / "whole").read_bytes())
            data[rng.randrange(4, len(data))] = rng.randrange(256)
            (self.root / f"in/{number}.parquet").write_bytes(data)
        code, out, err = self.daemon.run("run", "--until-drained", "--idle-seconds", "1")
        self.assertEqual((code, "as Parquet" in out + err), (1, True), (out + err)[-3000:])
        self.assertGreater(len(self.rows()), 0)

    def test_resumes_inside_a_file_after_kills(self):
        total = 60_000
        pq.write_table(numbered(0, total), self.root / "in/big.parquet", row_group_size=7001)
        self.source("batching.max_records = 300", format="parquet")
        for share in (0.05, 0.3, 0.6):
            self.daemon.start()
            self.wait(lambda share=share: self.daemon.delivered("out") > total * share, "progress")
            self.daemon.kill()
        self.drain()
        self.assertEqual([row["id"] for row in self.rows()], list(range(total)))
        self.drain()
        self.assertEqual(len(self.rows()), total)

    def test_a_change_in_the_middle_is_noticed_and_a_touch_is_not(self):
        path = self.root / "in/daily.parquet"
        pq.write_table(numbered(0, 1000), path, compression="none")

        def overwrite(old, new):
            at = path.read_bytes().index(old)
            self.assertTrue(1024 < at < path.stat().st_size - 1100)
            with path.open("r+b") as file:
                file.seek(at)
                file.write(new)

        self.daemon.start()
        self.wait_for_rows(1000)
        overwrite(b"row 500", b"row 50a")
        self.assertEqual(self.wait_for_rows(2000)[1500]["text"], "row 50a")
        self.assertEqual(self.daemon.stop(), 0)
        before = path.stat()
        overwrite(b"row 50a", b"row 50b")
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
        self.drain()
        self.assertEqual(self.rows()[2500]["text"], "row 50b")
        path.touch()
        self.drain()
        self.assertEqual(len(self.rows()), 3000)

    def test_an_overwritten_file_is_read_again_and_latest_skips_old_files(self):
        pq.write_table(numbered(0, 10), self.root / "in/daily.parquet")
        self.source(start_from="latest")
        self.drain()
        self.daemon.start()
        for first in (10, 20):
            pq.write_table(numbered(first, first + 10), self.root / "in/daily.parquet")
            self.assertEqual([row["id"] for row in self.wait_for_rows(first)], list(range(10, first + 10)))
        self.wait(lambda: not self.problems(), "the condition of the half-written file to end")


if __name__ == "__main__":
    main()
