# SPDX-License-Identifier: Apache-2.0
"""Each format and compression at each place, as other programs read them. Usage: formats_test.py BUILD_DIR [unittest arguments]"""
import csv
import gzip
import io
import itertools
import json
import subprocess
import tempfile
from collections.abc import Callable
from pathlib import Path

import duckdb
import pyarrow

from tests.integration.copy.copy_case import SHOP, WAREHOUSE, CopyCase
from tests.support.command_line import PROGRAM, main
from tests.support.connector_files import job_section
from tests.support.faulty_proxy import FaultyProxy, Link
from tests.support.minio_server import SECRET, USER, Minio, isolate_from_aws
from tests.support.waiting import wait_for

FORMATS = ("csv", "json", "jsonl", "parquet")
SUFFIXES = {"none": "", "gzip": ".gz", "zstd": ".zst"}
TEXTS = ["plain", 'a,"b"\nc', "é😀", "=1+1", "", None]
ROWS = [(key, TEXTS[key % len(TEXTS)]) for key in range(600)]  # enough for row blocks
# Three parts of 5 MiB.
LARGE = ("--query", "SELECT id, repeat(md5(id::text), 30) v FROM generate_series(1, 12000) id", "--destination-option", "part_size=5MiB")


def text_of(file: Path) -> str:
    data = file.read_bytes()
    if file.suffix == ".zst":
        data = pyarrow.CompressedInputStream(pyarrow.BufferReader(data), "zstd").read()
    return (gzip.decompress(data) if file.suffix == ".gz" else data).decode()


def rows_of(file: Path, kind: str) -> list[tuple[int, str | None]]:
    """Python's own parsers are strict about the framing. DuckDB must find the same rows."""
    options = ", allow_quoted_nulls = false" if kind == "csv" else ""
    rows: list[tuple[int, str | None]] = duckdb.sql(f"FROM read_{kind.removesuffix('l')}('{file}'{options})").fetchall()
    if kind == "csv":
        assert list(csv.reader(io.StringIO(text_of(file), newline=""), strict=True)) == [["id", "v"], *([str(key), v or ""] for key, v in rows)]
    elif kind != "parquet":
        items = json.loads(text_of(file)) if kind == "json" else [json.loads(line) for line in text_of(file).split("\n")[:-1]]
        assert items == [{"id": key, "v": v} for key, v in rows]
    return rows


class Formats(CopyCase):
    minio: Minio

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        isolate_from_aws()
        cls.minio = Minio(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-minio-")))
        cls.addClassCleanup(cls.minio.kill)
        cls.minio.start()

    def setUp(self) -> None:
        super().setUp()
        self.bucket = self.root.name.replace("_", "-") + "-lake"
        self.url = f"s3://{self.bucket}"
        self.minio.s3.create_bucket(Bucket=self.bucket)
        self.env.update(AWS_ENDPOINT_URL=self.minio.endpoint, AWS_ACCESS_KEY_ID=USER, AWS_SECRET_ACCESS_KEY=SECRET)
        values = ", ".join(f"({key}, {'NULL' if v is None else f'$${v}$$'})" for key, v in ROWS)
        self.sql(f"CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES {values}")

    def keys(self, prefix: str = "") -> list[str]:
        return [entry["Key"] for entry in self.minio.s3.list_objects_v2(Bucket=self.bucket, Prefix=prefix).get("Contents", [])]

    def fetch(self, key: str) -> Path:
        self.write(f"fetched/{key}", self.minio.s3.get_object(Bucket=self.bucket, Key=key)["Body"].read())
        return Path(self.root, "fetched", key)

    def open_uploads(self) -> list[str]:
        return [upload["Key"] for upload in self.minio.s3.list_multipart_uploads(Bucket=self.bucket).get("Uploads", [])]

    def export(self, place: str, kind: str, compression: str, *source: str) -> list[Path]:
        """Each export to a directory replaces the previous one, whose format differs."""
        name = f"t.{kind}{'' if kind == 'parquet' else SUFFIXES[compression]}"
        options = ("--format", kind, "--compression", compression, "--replace")
        if place == "-":
            done = subprocess.run([PROGRAM, "copy", source[0], "-", *source[1:], *options], cwd=self.root, env=self.env, capture_output=True, check=True)
            self.write(f"printed/{name}", done.stdout)
            return [self.root / "printed" / name]
        destination = {"file": name, "object": f"{self.url}/one/{name}", "directory": "lake/", "prefix": f"{self.url}/many"}[place]
        is_named = place in ("file", "object") and kind != "parquet"
        self.assertEqual(self.copy(source[0], destination, *source[1:], *(["--replace"] if is_named else options))["warnings"], [])
        if place in ("object", "prefix"):
            return [self.fetch(key) for key in (self.keys("many/t/") if place == "prefix" else [f"one/{name}"])]
        return [self.root / name] if place == "file" else sorted(self.root.glob("lake/t/*"))

    def test_every_combination(self) -> None:
        for place, kind, compression in itertools.product(("file", "-", "directory", "object", "prefix"), FORMATS, SUFFIXES):
            with self.subTest(place=place, format=kind, compression=compression):
                [file] = self.export(place, kind, compression, SHOP)
                self.assertEqual(sorted(rows_of(file, kind)), ROWS)
                if kind == "parquet":
                    codecs = duckdb.sql(f"SELECT DISTINCT compression FROM parquet_metadata('{file}')").fetchall()
                    self.assertEqual(codecs, [("UNCOMPRESSED" if compression == "none" else compression.upper(),)])
                else:
                    self.assertTrue(file.name.endswith(f".{kind}{SUFFIXES[compression]}"), file.name)
        self.assertEqual((self.open_uploads(), self.work_directories()), ([], []))

    def test_files_are_a_source_too(self) -> None:
        self.write("in/t.jsonl", "".join(json.dumps({"id": key, "v": v}) + "\n" for key, v in ROWS))
        self.copy("in/t.jsonl", "in/t.parquet")
        for source, place, kind in (("jsonl", "directory", "csv"), ("parquet", "directory", "jsonl"), ("jsonl", "prefix", "json"),
                                    ("parquet", "object", "csv"), ("jsonl", "object", "parquet")):
            with self.subTest(source=source, place=place, format=kind):
                [file] = self.export(place, kind, "gzip", f"in/t.{source}")
                self.assertEqual(rows_of(file, kind), ROWS)
        self.assertIn("overlaps", self.refusal(f"{self.url}/one", f"{self.url}/one/all.csv", code=2))

    def test_an_empty_table_gives_a_valid_file(self) -> None:
        self.sql("TRUNCATE t")
        for place, (kind, compression, text) in itertools.product(("file", "directory", "object", "prefix"), (
                ("csv", "gzip", "id,v\n"), ("json", "none", "[\n]\n"), ("jsonl", "none", ""), ("jsonl", "zstd", ""))):
            with self.subTest(place=place, format=kind, compression=compression):
                self.assertEqual([text_of(file) for file in self.export(place, kind, compression, SHOP)], [text])
        self.assertEqual(self.open_uploads(), [])

    def test_a_large_file_is_written_in_steps(self) -> None:
        expected = [(int(key), v) for key, v in (line.split("|") for line in self.sql(LARGE[1]).splitlines())]
        for kind, compression in (("json", "gzip"), ("csv", "zstd"), ("parquet", "none")):
            with self.subTest(format=kind):
                [file] = self.export("directory", kind, compression, SHOP, *LARGE[:2], "--table", "t")
                self.assertTrue(rows_of(file, kind) == expected)

    def test_each_file_of_a_resumed_export_is_whole(self) -> None:
        for kind in ("csv", "json"):
            command = [SHOP, f"{kind}/", "--format", kind, "--compression", "gzip", "--source-option", "snapshot_rows_per_second=200",
                       "--destination-option", "object_records=70"]
            process = self.start(*command)
            wait_for(lambda kind=kind: list(self.root.glob(f"{kind}/_sluice/**/*.staged")), "the first file")
            process.kill()
            process.wait()
            self.assertEqual(list(self.root.glob(f"{kind}/t/*")), [])
            self.assertTrue(self.copy(*command)["resumed"])
            self.assertEqual(sorted(row for file in self.root.glob(f"{kind}/t/*") for row in rows_of(file, kind)), ROWS)
            self.assertIn("--replace", self.refusal(SHOP, f"{kind}/"))
            self.copy(f"{kind}/t", WAREHOUSE, "--table", kind)
            self.assertEqual(self.sql(f'SELECT count(*), sum(id) FROM "{kind}"', "warehouse"), self.sql("SELECT count(*), sum(id) FROM t"))

    def test_an_object_appears_whole_or_not_at_all(self) -> None:
        command = [SHOP, f"{self.url}/a b+{{c}}.csv", *LARGE]
        self.minio.s3.put_object(Bucket=self.bucket, Key="a b+{c}.csv", Body=b"old")
        self.assertIn("--replace", self.refusal(*command))
        self.assertIn("division by zero", self.refusal(*command[:2], "--replace", "--query", "SELECT 1 / (id - 599) FROM t"))
        proxy = self.enterContext(FaultyProxy(chunk_bytes=1 << 18))
        self.env["AWS_ENDPOINT_URL"] = proxy.reroute(self.minio.endpoint)
        faults: list[Callable[[], None]] = []

        def at_the_second_part(_link: Link, data: bytes) -> None:
            if b"partNumber=2" in data and faults:
                faults.pop()()

        proxy.before_forwarding = at_the_second_part
        faults += [proxy.reset] * 2  # libcurl repeats a request once by itself
        self.assertIn("error: destination: ", self.refusal(*command, "--replace", "--destination-option", "connect.max_attempts=1"))
        self.assertEqual(self.open_uploads(), [])
        process = self.start(*command, "--replace")
        faults[:] = [process.kill]
        self.finish(process, -9)
        self.assertEqual(self.fetch("a b+{c}.csv").read_bytes(), b"old")
        [left] = self.minio.s3.list_multipart_uploads(Bucket=self.bucket)["Uploads"]
        self.minio.s3.abort_multipart_upload(Bucket=self.bucket, Key=left["Key"], UploadId=left["UploadId"])
        faults += [proxy.reset] * 2
        self.copy(*command, "--replace")
        self.assertEqual((faults, self.keys(), self.work_directories()), ([], ["a b+{c}.csv"], []))
        self.assertEqual(self.fetch("a b+{c}.csv").read_text(), self.sql(f"COPY ({LARGE[1]}) TO STDOUT CSV HEADER") + "\n")

    def test_wrong_credentials_fail_before_the_query_runs(self) -> None:
        self.env["AWS_SECRET_ACCESS_KEY"] = "wrong"
        self.assertIn("SignatureDoesNotMatch", self.refusal(SHOP, f"{self.url}/t.csv.gz", "--replace", "--query", "SELECT pg_sleep(600)::text v"))

    def run_job(self, name: str, source: str, **sink: object) -> list[Path]:
        self.write(f"{name}.toml", "edition = 3\n" + source + job_section("sink", "s3_sink", directory=name, **sink))
        done = subprocess.run([PROGRAM, "run", f"{name}.toml", "--until-drained", "--strict"], cwd=self.root, capture_output=True, text=True, check=False,
                              env=self.env | {"SLUICE__HTTP__TCP": "false"})
        self.assertEqual(done.returncode, 0, done.stderr)
        return sorted(self.root.glob(f"{name}/[!_]*/**/*.*.*"))

    def test_a_job_file_writes_the_same_files(self) -> None:
        source = job_section("source", "postgres_cdc_source", connection=SHOP, snapshot_only=True)
        for kind in ("csv", "json", "jsonl"):
            [file] = self.run_job(kind, source, format=kind, compression="gzip", mode="snapshot", path_template="{table}", csv={"escape_formulas": False})
            self.assertEqual(text_of(file), text_of(self.export("file", kind, "none", SHOP)[0]))

    def test_a_new_field_starts_a_csv_file_with_its_column(self) -> None:
        self.write("in.jsonl", '{"a":1}\n{"a":"=2"}\n{"b":[3],"a":""}\n{"a":4}\n')
        source = job_section("source", "file_source", paths=["in.jsonl"]) + "event = false\n"
        files = self.run_job("all", source, format="csv", compression="zstd")
        self.assertEqual([text_of(file) for file in files], ["a\n1\n'=2\n", 'a,b\n"",[3]\n4,\n'])
        files = self.run_job("some", source, format="csv", compression="gzip", csv={"columns": ["a"]})
        self.assertEqual([text_of(file) for file in files], ["a\n1\n'=2\n\"\"\n4\n"])

    def test_followed_changes_are_rows_of_events(self) -> None:
        process = self.start(SHOP, "log/", "--format", "csv", "--follow", "--destination-option", "object_records=1", "--table", "t",
                             "--source-option", "snapshot=false")
        wait_for(lambda: self.sql("SELECT count(*) FROM pg_replication_slots WHERE active") == "1", "the slot")
        self.addCleanup(self.sql, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots")
        self.sql("UPDATE t SET v = 'new' WHERE id = 1; DELETE FROM t WHERE id = 2")
        wait_for(lambda: len(list(self.root.glob("log/t/*.csv"))) == 2, "both changes")
        process.terminate()
        self.finish(process)
        events = duckdb.sql(f"""SELECT op, before::JSON->>'id', after::JSON->>'v' FROM read_csv('{self.root}/log/t/*.csv', union_by_name = true)""")
        self.assertEqual(events.fetchall(), [("u", None, "new"), ("d", "2", None)])


if __name__ == "__main__":
    main()
