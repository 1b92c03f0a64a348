# SPDX-License-Identifier: Apache-2.0
"""s3_sink with mode = "upsert" keeps one row for each key. Usage: upsert_test.py BUILD_DIR [unittest arguments]"""
import random
import tempfile
from datetime import date
from decimal import Decimal

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

from tests.integration.taps import singer_test as singer
from tests.integration.taps.tap_fixture import Tap
from tests.servers.parquet import table_test
from tests.support.command_line import main
from tests.support.minio_server import SECRET, USER, Minio, isolate_from_aws
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for


def described(text):
    return f'transforms = [{{ type = "add_fields", fields = {{ "$headers.sluice.schema" = "{text}" }} }}]'


def schema(stream, key=("id",), **properties):
    return {"type": "SCHEMA", "stream": stream, "key_properties": key, "schema": {"properties": {"id": {"type": "integer"}, **properties}}}


def rows(stream, *ids, **fields):
    return [singer.record(0, stream, record={"id": number, **fields}) for number in ids]


class Rows(table_test.TableTest):
    def test_a_row_replaces_the_one_with_its_key_and_the_others_keep_their_types(self):
        self.source(described("key(id, shop) struct<id: decimal(9,1), shop: string, region: string, day: date, doc: json, raw: binary, "
                              "at: timestamptz(ns), tags: list<string>, sums: map<float>, point: struct<x: int32>>"))
        self.sink(mode="upsert", path_template="t/shop={field.shop}/region={field.region}", parquet={"row_group_size": "1KiB"})
        values = {"region": "north", "day": "2024-02-29", "doc": {"a": None}, "raw": "AP8=", "at": "2024-01-01T00:00:00.000000001Z",
                  "tags": ["a", None], "sums": {"k": 0.5}, "point": {"x": 1}}
        self.add_lines({"id": number, "shop": shop, **values} for number in range(100) for shop in "ab")
        self.drain()
        before = pq.read_table(self.root / "lake/t")
        self.add_lines([{"id": "7.0", "shop": "a", "region": "west"}, {"id": 7, "shop": "a", "region": "south", "day": "2025-01-01"}])
        self.drain()
        after = pq.read_table(self.root / "lake/t")
        self.assertEqual(({str(pq.read_schema(file)) for file in self.files()}, after.schema), ({str(pq.read_schema(self.files()[-1]))}, before.schema))
        changed = (pc.field("id") == Decimal(7)) & (pc.field("shop") == "a")
        self.assertTrue(after.filter(~changed).drop_columns("region").equals(before.filter(~changed).drop_columns("region")))
        self.assertEqual(self.query("SELECT region, day FROM lake WHERE id = 7 AND shop = 'a'"), [("south", date(2025, 1, 1))])
        self.assertEqual(list((self.root / "lake").rglob("region=west/*")), [])

    def test_what_has_no_key_is_appended_or_refused(self):
        self.start(["keyed", "keyless", "plain"], mode="upsert")
        keyed = {"sluice.schema": "key(id) struct<id: auto>"}
        self.write("keyed", {"id": 1, "price": 10}, {"id": 1, "price": 19.99}, {"price": 1}, headers=keyed)
        self.write("keyless", {"id": 1}, {"id": 1}, headers={"sluice.schema": "struct<id: int64>"})
        self.write("plain", {"id": 1})
        self.assertEqual((self.table("keyed"), self.table("keyless")), ([{"id": 1, "price": 19.99}], [{"id": 1}] * 2))
        self.assertNotIn("parquet", str(list(self.warnings())))
        self.assertEqual(str(self.daemon.run_json("dlq", "list", "out")).count("s3.no_key"), 2)
        self.send("keyed", {"before": None, "after": {"id": 1}, "source": {"connector": "postgresql"}, "op": "u"}, keyed)
        self.assertEqual(self.wait(lambda: self.daemon.status("out")["state"] == "error" and self.daemon.status("out")["last_error"], "the error")["code"],
                         "s3.cannot_upsert")

    def test_kills_neither_repeat_nor_lose_a_row(self):
        rng, expected = random.Random(choose_seed()), {}
        self.source(described("key(id) struct<id: int64, n: int64, g: string>"))
        self.sink(flush="0s", mode="upsert", path_template="t/g={field.g}")
        for kill in range(6):
            added = [{"id": rng.randrange(900), "n": kill * 1000 + n, "g": f"g{rng.randrange(8)}"} for n in range(500)]
            expected |= {row["id"]: row for row in added}
            self.add_lines(added)
            known, wanted = set(self.files()), rng.randrange(1, 9)
            self.daemon.spawn()
            wait_for(lambda known=known, wanted=wanted: len(set(self.files()) - known) >= wanted, "new files", interval=0.001)
            self.daemon.kill()
        self.drain()
        self.assertCountEqual(self.table("t"), expected.values())


class Taps(table_test.TableTest):
    def load(self, read, **config):
        """`read` returns the rows of a table."""
        text, marks = {"type": ["string", "null"]}, singer.state({"bookmarks": {"changes": 1}})
        heads = [schema("full"), schema("keyless", key=[]), schema("changes", _sdc_deleted_at=text), schema("emptied")]
        entries = [singer.entry(name, key_properties=[] if name == "keyless" else ["id"]) for name in ("full", "keyless", "changes", "emptied")]
        runs = [[*heads, *rows("full", 1, 2, 2), *rows("keyless", 1, 1), *rows("changes", 1, 2, 3), *rows("emptied", 1), marks],
                [*heads, *rows("full", 9), *rows("keyless", 9), *rows("changes", 1, 4), *rows("changes", 2, _sdc_deleted_at="now"), marks, ["exit", 1]],
                [schema("full", price={"type": "number"}), *heads[1:], *rows("full", 2, 3, price=0.5), *rows("keyless", 1, 1, 2), marks]]
        tap = Tap(self.daemon, "tap", "singer_source", singer.catalog(*entries), runs)
        tap.configure(records="changes", number_type="double", max_failed_runs=1, cursor_fields={"changes": "id"},
                      sync_modes=dict.fromkeys(("full", "keyless", "emptied"), "FULL_TABLE"))
        self.deploy("out", '{ stream = "tap", topic_pattern = "*" }', mode="upsert", existing_files="fail", **config)

        def run():
            self.daemon.start()
            self.wait(lambda: tap.why()["state"] == "error" or "source.run_finished" in tap.conditions(), "the run")
            self.wait(lambda: self.committed() >= sum(part["next_offset"] for topic in self.daemon.get("topics")["topics"]
                                                      if topic["name"].startswith("tap/") for part in topic["partitions"]), "the sink")
            self.assertEqual(self.warnings(), {})
            self.daemon.kill()
            return [sorted(row["id"] for row in read(name)) for name in ("full", "keyless", "changes", "emptied")]

        self.assertEqual(run(), [[1, 2], [1, 1], [1, 2, 3], [1]])
        self.assertEqual(run(), [[1, 2], [1, 1], [1, 3, 4], [1]])
        self.assertEqual(run(), [[2, 3], [1, 1, 2], [1, 3, 4], []])
        self.assertEqual([row["price"] for row in read("full")], [0.5, 0.5])

    def test_a_directory_follows_the_streams(self):
        self.load(self.table)
        self.assertEqual(list((self.root / "lake").rglob("*.staged")), [])

    def test_a_bucket_follows_the_streams(self):
        isolate_from_aws()
        server = Minio(self.enterContext(tempfile.TemporaryDirectory(prefix="sluice-parquet-")))
        self.addCleanup(server.kill)
        self.addCleanup(server.s3.close)
        server.start()
        server.s3.create_bucket(Bucket="lake")

        def read(name):
            keys = [entry["Key"] for entry in server.s3.list_objects_v2(Bucket="lake", Prefix=f"{name}/")["Contents"]]
            return [row for key in keys for row in pq.read_table(pa.BufferReader(server.s3.get_object(Bucket="lake", Key=key)["Body"].read())).to_pylist()]

        self.load(read, directory=None, bucket="lake", url=server.endpoint, aws={"access_key_id": USER, "secret_access_key": SECRET})


if __name__ == "__main__":
    main()
