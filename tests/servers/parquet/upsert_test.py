# SPDX-License-Identifier: Apache-2.0
"""s3_sink with mode = "upsert" keeps one row for each key. Usage: upsert_test.py BUILD_DIR [unittest arguments]"""
import json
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
        self.assertIn("so they are appended", self.warnings()["s3.no_key", "keyless/"])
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


class Keys(table_test.TableTest):
    def put(self, topic, columns, *added, key="id"):
        self.write(topic, *added, headers={"sluice.schema": f"key({key}) struct<{columns}>"})

    def values(self, topic):
        return sorted(row["n"] for file in (self.root / "lake" / topic).rglob("*.parquet") for row in pq.read_table(file, columns=["n"]).to_pylist())

    def stale(self):
        return {subject: text.rpartition(": ")[2] for (code, subject), text in self.warnings().items() if code == "s3.stale_rows"}

    def test_keys_are_compared_by_value(self):
        cases = {"number": ([("int64", 700), ("decimal(20,2)", 700), ("double", 700), ("string", "700")], [3]),
                 "fraction": ([("decimal(9,3)", -0.05), ("double", -0.05), ("double", 0.05), ("double", -0.5)], [1, 2, 3]),
                 "text": ([("int64", 7), ("string", "007"), ("string", "1.1"), ("string", "1.10"), ("string", "1.1")], [0, 1, 3, 4]),
                 "moment": ([("date", "2024-03-01"), ("timestamp(ms)", "2024-03-01T00:00:00"), ("timestamptz(ns)", "2024-03-01T01:00:00+01:00"),
                             ("timestamptz(ns)", "2024-03-01T00:00:00.000000001Z")], [2, 3])}
        self.start([*cases], mode="upsert")
        for topic, (keys, _) in cases.items():
            for n, (kind, value) in enumerate(keys):
                self.put(topic, f"id: {kind}", {"id": value, "n": n})
        self.assertEqual(({topic: self.values(topic) for topic in cases}, self.stale()), ({topic: kept for topic, (_, kept) in cases.items()}, {}))

    def test_a_key_matches_after_it_has_moved_into_the_path(self):
        for n, (template, number) in enumerate((("{topic}", 7), ("{topic}/id={field.id}/name={field.name}", "7.00"), ("{topic}", 7))):
            self.start(["t"], mode="upsert", path_template=template)
            self.put("t", "id: decimal(9,2), name: string", {"id": number, "name": 'a/"ü"', "n": n}, key="id, name")
            self.assertEqual(self.values("t"), [n])

    def test_rows_from_before_the_key_are_kept_and_reported(self):
        topics = ["changed", "repeated", "clean"]
        self.start(topics)
        self.put("repeated", "id: int64", {"id": 1, "n": 0}, {"id": 1, "n": 1})
        self.put("clean", "id: int64", {"id": 1, "n": 0}, {"id": 2, "n": 1})
        self.start(topics, mode="upsert")
        for topic in ("repeated", "clean"):
            self.put(topic, "id: int64", {"id": 2, "n": 2})
        self.put("changed", "id: int64", {"id": 1, "n": 0})
        self.put("changed", "id: int64, code: string", {"id": 2, "n": 1})
        self.put("changed", "id: int64, code: string", {"code": "", "n": 2}, {"code": "null", "n": 3}, key="code")
        self.assertEqual([self.values(topic) for topic in topics], [[0, 1, 2, 3], [0, 1, 2], [0, 2]])
        self.assertEqual(self.stale(), {"changed/": "0 repeat a key, and 2 lack it", "repeated/": "1 repeat a key, and 0 lack it"})


class Writers(table_test.TableTest):
    def refusal(self):
        error = self.wait(lambda: self.daemon.status("out")["state"] == "error" and self.daemon.status("out")["last_error"], "the error")
        self.assertEqual(error["code"], "s3.cannot_upsert")
        return str(error)

    def produce(self, topic, partition, *added):
        self.daemon.command("produce", "--lines", "--partition", str(partition), topic, stdin="".join(json.dumps(row) + "\n" for row in added))

    def test_two_streams_cannot_share_a_directory(self):
        self.deploy("out", '{ stream = "eu", topic_pattern = "*" }, { stream = "us", topic_pattern = "*" }', mode="upsert")
        for key, ids in (("eu", (1, 2)), ("us", (2, 3))):
            run = [schema("users"), *rows("users", *ids), singer.state({"bookmarks": {}})]
            Tap(self.daemon, key, "singer_source", singer.catalog(singer.entry("users")), [run]).configure(records="changes", sync_modes={"users": "FULL_TABLE"})
            self.daemon.start()
            if key == "eu":
                self.wait(self.files, "the first table")
                self.assertEqual(self.daemon.stop(), 0)
        self.assertRegex(self.refusal(), "eu/users .* and us/users .* share")
        self.assertEqual([row["id"] for row in self.table("users")], [1, 2])

    def test_workers_change_only_their_partitions_and_refuse_a_key_in_two(self):
        def start(workers, **config):
            if self.daemon.running():
                self.assertEqual(self.daemon.stop(), 0)
            self.deploy("out", '{ stream = "s", topic = "t" }', f"workers = {workers}\n" + described("key(id) struct<id: int64, n: int64>"), mode="upsert", **config)
            self.daemon.start()

        start(4)
        self.daemon.http_post("/api/v1/topics", '{"name": "s/t", "partitions": 4}')
        expected, total = {}, 0
        for n, ids in enumerate((range(400), range(0, 400, 3), range(0, 400, 7))):
            for partition in range(4):
                self.produce("s/t", partition, *({"id": number, "n": n} for number in ids if number % 4 == partition))
            expected |= dict.fromkeys(ids, n)
            total += len(ids)
        self.produce("s/t", 3, {"id": 3, "n": 1 << 63})
        self.wait(lambda: self.committed() == total + 1, "the rows")
        self.assertCountEqual([(row["id"], row["n"]) for row in self.table("t")], expected.items())

        def found(key):
            return [row["n"] for file in self.files() for row in pq.read_table(file).to_pylist() if row["id"] == key]

        start(1, parquet={"columns": {"n": "decimal(20,0)"}})
        self.wait(lambda: self.daemon.status("out")["state"] == "running" and len(self.daemon.status("out")["partitions"]) == 4, "the sink")
        self.daemon.command("dlq", "retry", "out")
        self.wait(lambda: list((self.root / "lake").rglob("*.p3.parquet")), "the retried row")
        self.produce("s/t", 3, {"id": 7, "n": 5})
        self.wait(lambda: self.committed_rows() == total + 2, "the next row")
        self.assertEqual(found(3), [1 << 63])
        self.produce("s/t", 3, {"id": 3, "n": 6})
        self.wait(lambda: self.committed_rows() == total + 3, "the row after the retried one")
        self.assertEqual((found(3), found(7)), ([6], [5]))
        self.produce("s/t", 0, {"id": 3, "n": 7})
        self.assertIn("a key that another partition wrote", self.refusal())
        self.assertIn(6, found(3))

    def test_a_retried_dead_letter_keeps_the_newer_row_or_is_reported(self):
        keyed = {"sluice.schema": "key(id) struct<id: int64, n: int64>"}

        def retry(*rows):
            self.start(["t"], mode="upsert")
            for offset, row in rows:
                self.daemon.command("dlq", "edit", "out", str(offset), "--payload", json.dumps(row))
            before = self.files()
            self.daemon.command("dlq", "retry", "out")
            self.wait(lambda: self.files() != before, "the retried row")
            codes = [code for code, _ in self.warnings() if code.startswith("s3.")]
            self.assertEqual(self.daemon.stop(), 0)
            return {row["id"]: row["n"] for row in self.table("t")}, codes

        self.start(["t"], mode="upsert")
        self.write("t", {"id": 1, "n": "two"}, {"id": "1.0", "n": 3}, {"id": 2, "n": 1}, {"id": 2, "n": "two"}, headers=keyed)
        self.assertEqual(retry((0, {"id": 1, "n": 2}), (1, {"id": 2, "n": 2})), ({1: 3, 2: 2}, []))
        self.start(["t"], mode="upsert")
        self.write("t", {"n": 0}, headers=keyed)
        letter = self.daemon.run_json("dlq", "list", "out")["dead_letters"][-1]
        self.assertEqual(retry((letter["offset"], {"id": 3, "n": 0})), ({1: 3, 2: 2, 3: 0}, ["s3.retry_order"]))

    def committed_rows(self):
        return sum(part["committed_next"] for part in self.daemon.status("out")["partitions"] if part["topic"] == "s/t")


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
