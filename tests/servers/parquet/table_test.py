# SPDX-License-Identifier: Apache-2.0
"""A directory of s3_sink is one table to DuckDB and pyarrow with default options. Usage: table_test.py BUILD_DIR [unittest arguments]"""
import json
import re
import shutil
import tempfile
from datetime import date
from decimal import Decimal

import pyarrow as pa
import pyarrow.parquet as pq

from tests.servers.parquet.lake import LakeTest, settings
from tests.support.command_line import SOURCE, main
from tests.support.connector_files import connector_file
from tests.support.minio_server import SECRET, USER, Minio, isolate_from_aws
from tests.support.postgres_server import Postgres

UNWRAP = '{ type = "filter", drop = { field = "op", equals = "t" } }, { type = "unwrap_envelope", deletes = "rewrite" }'


class TableTest(LakeTest):
    def start(self, topics, **config):
        if self.daemon.running():
            self.assertEqual(self.daemon.stop(), 0)
        self.deploy("out", ", ".join(f'{{ stream = "kafka", topic = "{topic}" }}' for topic in topics), **config)
        self.daemon.start()
        self.wait(lambda: len(self.daemon.status("out")["partitions"]) == len(topics), "the sink's topics")

    def deploy(self, key, streams, top="", **config):
        config = {"directory": "../lake", "format": "parquet", "path_template": "{topic}"} | config
        self.daemon.deploy(key, f'key = "{key}"\ntype = "sink"\nplugin = "s3_sink"\nstreams = [{streams}]\nbatching.flush_interval = "0s"\n'
                                f"{top}\n[plugin_config]\n{settings(**config)}")

    def committed(self, key="out"):
        return sum(part["committed_next"] for part in self.daemon.status(key)["partitions"])

    def send(self, topic, row, headers=None):
        record = {"payload": row and json.dumps(row), "headers": [{"name": name, "value": value} for name, value in (headers or {}).items()]}
        self.daemon.command("produce", f"kafka/{topic}", stdin=json.dumps(record) + "\n")

    def write(self, topic, *rows, headers=None):
        """Each row gets its own upload."""
        for row in rows:
            before = self.committed()
            self.send(topic, row, headers)
            self.wait(lambda before=before: self.committed() > before, "the upload")

    def warnings(self, key="out"):
        return {(each["code"], each["subject"]): each["text"] for each in self.daemon.status(key)["conditions"] if each["severity"] != "info"}

    def table(self, name, lake="lake"):
        """The rows, on which both readers must agree."""
        directory = self.root / lake / name
        self.assertEqual(len({frozenset(map(str, pq.read_schema(file))) for file in directory.rglob("*.parquet")}), 1)
        rows = pq.read_table(directory).to_pylist()
        self.assertCountEqual(self.db.sql(f"FROM read_parquet('{directory}')").to_arrow_table().to_pylist(), rows)
        return rows


class Layout(TableTest):
    def test_files_agree_or_the_status_says_so(self):
        self.start(["nulls", "_hidden", "events", "fraction", "late", "number"])
        self.write("nulls", {"id": 1, "note": None, "tags": []}, {"id": 2, "note": "x", "tags": ["a"]}, {"id": 3})
        self.write("_hidden", {"id": 1})
        source = {"connector": "postgresql", "txId": None}
        self.write("events", {"before": None, "after": {"id": 1}, "source": source, "op": "r", "transaction": None},
                   {"before": {"id": 1}, "after": None, "source": source | {"txId": 7}, "op": "d", "transaction": {"id": "7:1"}})
        self.assertEqual([(row["note"], row["tags"]) for row in self.table("nulls")], [(None, []), ("x", ["a"]), (None, None)])
        self.assertEqual(self.table("_hidden"), [{"id": 1}])
        self.assertEqual([row["source"]["txId"] for row in self.table("events")], [None, 7])
        self.assertEqual(self.warnings(), {})

        self.write("fraction", {"price": 10}, {"price": 19.99})
        self.write("late", {"id": 1}, {"id": 2, "user": {"name": "x"}})
        self.write("number", {"n": None}, {"n": 1})
        expected = {("parquet.type_conflict", "fraction/"): "price (double, integer)", ("parquet.type_conflict", "number/"): "n (integer, string)",
                    ("parquet.columns_differ", "late/"): "user, user.name"}
        self.wait(lambda: {key: text[-len(expected[key]):] for key, text in self.warnings().items()} == expected, "three warnings")
        self.start(["late"])
        self.wait(lambda: ("parquet.columns_differ", "late/") in self.warnings(), "the warning after a restart")
        self.daemon.cli("connector", "acknowledge", "out")
        self.write("late", {"id": 3})
        self.assertEqual(self.warnings(), {})

    def test_a_partition_column_is_only_in_the_path(self):
        self.start(["t", "clash"], path_template="{topic}/region={field.region}/part={partition}")
        self.write("t", {"id": 1, "region": "a/b"}, {"id": 2, "region": None})
        self.assertCountEqual(self.table("t"), [{"id": 1, "region": "a/b", "part": 0}, {"id": 2, "region": None, "part": 0}])
        self.assertEqual(self.warnings(), {})
        self.write("clash", {"region": "a", "Part": "mine"})
        self.wait(lambda: "part= hide the column" in str(self.warnings()), "the warning")

    def test_a_directory_of_the_first_layout_keeps_it(self):
        config = {"path_template": "{topic}/region={field.region}"}
        self.start(["t"], **config)
        self.write("t", {"id": 1, "region": "a", "note": None})
        [state] = (self.root / "lake/_sluice").glob("types-*.json")
        state.write_text('{"id":["integer"],"region":["string"]}\n')
        self.start(["t"], **config)
        self.write("t", {"id": 2, "region": "a", "note": None})
        self.assertEqual(pq.read_schema(self.files()[-1]), pa.schema({"id": pa.int64(), "region": pa.string(), "note": pa.null()}))
        self.assertEqual(self.warnings(), {})

    def test_a_change_log_has_one_envelope_and_follows_transforms(self):
        server = self.enterContext(Postgres())
        server.sql("postgres", r"""CREATE TABLE t (id int PRIMARY KEY, day date, raw bytea, doc jsonb, big text); ALTER TABLE t ALTER big SET STORAGE EXTERNAL;
                                   INSERT INTO t VALUES (1, '2024-01-02', '\x00ff', '{"a": 1}', repeat('x', 9000))""")
        self.daemon.deploy("in", connector_file("in", "postgres_cdc_source", 'topic = "capture"', connection=server.uri("postgres"), tables=["t"]))
        topic = '{ stream = "db", topic = "public.t" }'
        self.deploy("out", topic, path_template="{table}")
        self.deploy("rows", topic, f'transforms = [{UNWRAP}, '
                    '{ type = "hash", fields = ["id"], secret = "0123456789abcdef" }, '
                    '{ type = "rename_fields", fields = { day = "placed" } }]', directory="../rows")
        self.daemon.start()
        self.wait(lambda: self.files() and self.query("SELECT count(*) FROM lake WHERE op = 'r'") == [(1,)], "the snapshot")
        server.sql("postgres", "UPDATE t SET day = '2024-01-03'; DELETE FROM t")
        self.wait(lambda: self.query("SELECT count(*) FROM lake WHERE op = 'd'") == [(1,)], "the delete")
        self.assertEqual([(row["op"], row["unchanged"]) for row in self.table("t")], [("t", None), ("r", None), ("u", ["big"]), ("d", None)])
        self.wait(lambda: self.committed("rows") >= self.committed(), "the second sink")
        row = next(row for row in self.table("public.t", "rows") if row["big"])
        self.assertEqual(("day" in row, len(row["id"]), row["placed"], row["raw"], row["doc"]), (False, 64, date(2024, 1, 2), b"\0\xff", '{"a": 1}'))
        self.assertEqual((self.warnings(), self.warnings("rows")), ({}, {}))

    def test_the_manuals_query_gives_the_current_rows_of_a_change_log(self):
        [query] = re.findall(r"```sql\n(.*?)```", (SOURCE / "docs/reference/parquet.md").read_text(), re.DOTALL)
        server = self.enterContext(Postgres())
        server.sql("postgres", "CREATE TABLE orders (id int PRIMARY KEY, total int); INSERT INTO orders VALUES (1, 1), (9, 9)")
        self.daemon.deploy("in", connector_file("in", "postgres_cdc_source", 'topic = "capture"', connection=server.uri("postgres"), tables=["orders"]))
        self.deploy("out", '{ stream = "db", topic = "public.orders" }', "edition = 3", path_template="{table}/dt={date}")
        self.daemon.start()
        self.wait(lambda: self.files() and self.query("SELECT count(*) FROM lake WHERE op = 'r'") == [(2,)], "the snapshot")
        server.sql("postgres", """TRUNCATE orders; INSERT INTO orders VALUES (1, 10), (2, 20), (3, 30); UPDATE orders SET total = 11 WHERE id = 1;
                                  DELETE FROM orders WHERE id = 2; UPDATE orders SET id = 4 WHERE id = 3""")
        server.sql("postgres", "ALTER TABLE orders ADD note text; INSERT INTO orders VALUES (5, 50, 'last')")
        # The migration can start another snapshot. It repeats the rows, and its truncate event is uploaded before them.
        self.wait(lambda: self.query("SELECT op FROM lake WHERE after.id = 5"), "the last row")
        query, current = query.replace("lake/", f"{self.root}/lake/"), [(1, 11, None), (4, 30, None), (5, 50, "last")]
        self.wait(lambda: sorted(self.db.sql(query).fetchall()) == current, "the current rows")


class Snapshots(TableTest):
    def error(self, key="out"):
        return self.wait(lambda: self.daemon.status(key).get("last_error"), "the error")["code"]

    def test_each_table_holds_its_last_snapshot(self):
        server = self.enterContext(Postgres())
        server.sql("postgres", """CREATE TABLE orders (id int PRIMARY KEY, total numeric(9,2), tags text[]); CREATE SCHEMA sales;
                                  CREATE TABLE sales.empty (id bigint PRIMARY KEY, day date); INSERT INTO orders VALUES (1, 19.9, '{a}'), (2, NULL, NULL)""")
        self.daemon.deploy("in", connector_file("in", "postgres_cdc_source", 'topic = "capture"', connection=server.uri("postgres"),
                                                tables=["public.orders", "sales.empty"], mirror_protocol=2))
        self.deploy("out", '{ stream = "db", topic_pattern = "*.*" }', path_template="{table}", mode="snapshot")
        self.deploy("unwrapped", '{ stream = "db", topic = "public.orders" }', f"transforms = [{UNWRAP}]", mode="snapshot")
        self.daemon.start()
        self.assertEqual(self.error("unwrapped"), "s3.not_a_snapshot")
        rows = [{"id": 1, "total": Decimal("19.90"), "tags": ["a"]}, {"id": 2, "total": None, "tags": None}]
        self.wait(lambda: self.committed() == 6, "both snapshots with their markers")
        self.assertEqual((self.table("orders"), self.table("sales.empty")), (rows, []))
        self.assertEqual(pq.read_table(self.root / "lake/sales.empty").schema, pa.schema({"id": pa.int64(), "day": pa.date32()}))
        self.assertEqual(self.warnings(), {})
        server.sql("postgres", "UPDATE orders SET total = 1")
        self.assertEqual(self.error(), "s3.not_a_snapshot")

    def restart_and_replace(self, put, read, **config):
        """`put` stores another job's file, and `read` returns the files below shop/ by their keys."""
        def snapshot(column, *values, ends=True):
            described = {"sluice.schema": f"struct<{column}: int32, g: string>"}
            self.write("t", None, headers=described | {"sluice.marker": "begin 0 0"})
            self.write("t", *({column: value, "g": str(value)} for value in values), headers=described)
            if ends:
                self.write("t", None, headers=described | {"sluice.marker": "end 0 0"})

        def rows():
            return [row for key, body in sorted(read().items()) if "/t-0-" in key for row in pq.read_table(pa.BufferReader(body)).to_pylist()]

        config |= {"path_template": "shop/{topic}/g={field.g}", "state_prefix": "shop/_sluice", "mode": "snapshot"}
        kept = {"shop/t/notes.txt", "shop/t/backup/a.parquet", "shop/t2/a.parquet"}
        for key in [*kept, "shop/t/g=9/a.parquet"]:
            put(key)
        self.start(["t"], existing_files="fail", **config)
        self.send("t", {"old": 0, "g": "0"}, {"sluice.schema": "struct<old: int32>"})
        self.assertEqual((self.error(), len(read())), ("s3.directory_not_empty", 4))
        self.start(["t"], existing_files="replace", **config)
        self.wait(lambda: self.committed() == 1, "the record")
        snapshot("a", 1, 2, ends=False)
        self.assertEqual(rows(), [{"a": 1}, {"a": 2}])
        self.daemon.kill()
        self.start(["t"], existing_files="fail", **config)
        snapshot("b", 2, 3)
        self.assertEqual((rows(), self.warnings()), ([{"b": 2}, {"b": 3}], {}))
        snapshot("b")
        self.assertEqual((rows(), len(read()), kept - set(read())), ([], 4, set()))

    def test_a_restarted_snapshot_replaces_its_files_in_a_directory(self):
        lake = self.root / "lake"

        def put(key):
            (lake / key).parent.mkdir(parents=True, exist_ok=True)
            (lake / key).write_text("other")

        self.restart_and_replace(put, lambda: {str(file.relative_to(lake)): file.read_bytes() for file in lake.glob("shop/t*/**/*.*")})

    def test_a_restarted_snapshot_replaces_its_files_in_a_bucket(self):
        isolate_from_aws()
        server = Minio(self.enterContext(tempfile.TemporaryDirectory(prefix="sluice-parquet-")))
        self.addCleanup(server.kill)
        self.addCleanup(server.s3.close)
        server.start()
        server.s3.create_bucket(Bucket="lake")

        def read():
            keys = [entry["Key"] for entry in server.s3.list_objects_v2(Bucket="lake", Prefix="shop/t")["Contents"]]
            return {key: server.s3.get_object(Bucket="lake", Key=key)["Body"].read() for key in keys}

        self.restart_and_replace(lambda key: server.s3.put_object(Bucket="lake", Key=key, Body=b"other"), read, directory=None, bucket="lake",
                                 url=server.endpoint, aws={"access_key_id": USER, "secret_access_key": SECRET})

    def test_replace_keeps_the_files_of_the_same_job(self):
        def ids():
            return sorted(row["id"] for row in self.table("all"))

        self.start(["t", "u"], path_template="all")
        self.write("u", {"id": 1})
        self.start(["t", "u"], path_template="all", existing_files="replace")
        self.write("t", {"id": 2})
        self.assertEqual(ids(), [1, 2])
        self.restore()
        self.start(["t", "u"], path_template="all", existing_files="replace")
        self.write("t", {"id": 3})
        self.assertEqual(ids(), [1, 2, 3])

    def test_a_snapshot_replaces_the_files_from_before_a_restore(self):
        for value in (1, 2):
            self.start(["t"], mode="snapshot", existing_files="fail")
            self.write("t", None, headers={"sluice.marker": "begin 0 0"})
            self.write("t", {"id": value})
            self.assertEqual(self.table("t"), [{"id": value}])
            self.restore()

    def restore(self):
        self.assertEqual(self.daemon.stop(), 0)
        backup = self.root / "backup"
        shutil.rmtree(backup, ignore_errors=True)
        self.daemon.command("backup", str(backup))
        shutil.rmtree(self.root / "data")
        self.daemon.command("restore", str(backup))

    def test_a_template_that_divides_a_table_is_refused(self):
        for template in ("{topic}/{date}", "dt={date}/t={topic}"):
            self.deploy("out", '{ stream = "s", topic = "t" }', path_template=template, existing_files="replace")
            code, out, err = self.daemon.run("check")
            self.assertTrue(code != 0 and "one directory per table" in out + err, out + err)


if __name__ == "__main__":
    main()
