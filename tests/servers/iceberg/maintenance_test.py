# SPDX-License-Identifier: Apache-2.0
"""Position deletes, compaction and snapshot expiry, checked by Iceberg's Java library and by pyiceberg."""
import json
import subprocess
import unittest

from tests.servers.iceberg.job import LakeJob, SinkCase
from tests.servers.iceberg.servers import PYTHON, CommitProxy, shared_catalog
from tests.servers.postgres.database import TOASTED
from tests.servers.postgres.mirror_case import shared_server
from tests.support.command_line import main
from tests.support.connector_files import connector_file

AGE, COUNT = "history.expire.max-snapshot-age-ms", "history.expire.min-snapshots-to-keep"
READ = """import json, sys
from pyiceberg.catalog.rest import RestCatalog
settings = json.loads(sys.argv[1])
catalog = RestCatalog("lake", uri=settings["url"], **{name.replace("_", "-"): value for name, value in settings.items() if name.startswith("s3.")})
print(json.dumps([catalog.load_table((settings["namespace"], name)).scan().to_arrow().to_pylist() for name in sys.argv[2:]]))"""


def update(table, *updates):
    shared_catalog().request("POST", table.path, {"requirements": [], "updates": updates})


def set_properties(table, properties):
    update(table, {"action": "set-properties", "updates": properties})


def set_ref(table, name, kind, **retention):
    update(table, {"action": "set-snapshot-ref", "ref-name": name, "type": kind, "snapshot-id": table.snapshot()["snapshot-id"], **retention})


def total(table, what):
    return int(table.snapshot()["summary"][f"total-{what}"])


def operations(table):
    return [snapshot["summary"]["operation"] for snapshot in sorted(table.metadata()["snapshots"], key=lambda snapshot: snapshot["sequence-number"])]


def unused_and_missing(table):
    listed = shared_catalog().minio.s3.list_objects_v2(Bucket="lake", Prefix=f"{table.namespace}/{table.name}/")["Contents"]
    stored = {f"s3://lake/{entry['Key']}" for entry in listed if entry["Key"].endswith((".avro", ".parquet"))}
    used = set(json.loads(table.engine("used_files")))
    return stored - used, used - stored


class Mirror(unittest.TestCase):
    def mirror(self, script, **sink):
        job = self.enterContext(LakeJob(shared_server()))
        job.source(script)
        job.capture["tables"] = ["public.*"]
        job.sink.update(sink)
        job.start().settle()
        return job

    def assert_readers_agree(self, job, *names):
        found = json.loads(subprocess.check_output([PYTHON, "-c", READ, json.dumps(shared_catalog().settings(job.name)), *names]))
        for name, rows in zip(names, found, strict=True):
            self.assertCountEqual(rows, job.table(name).rows())

    def test_changes_write_delete_files_until_a_compaction(self):
        job = self.mirror(f"""CREATE TABLE docs (id int PRIMARY KEY, n int, tags text[], body text); CREATE TABLE keyless (v int);
                              INSERT INTO docs SELECT i, 0, ARRAY['a', i::text], CASE WHEN i = 50 THEN {TOASTED} END FROM generate_series(1, 100) i;
                              ALTER TABLE keyless REPLICA IDENTITY FULL; INSERT INTO keyless SELECT i % 10 FROM generate_series(1, 100) i""")
        docs, keyless = job.table("docs"), job.table("keyless")
        for number in (1, 2):  # the second round meets rows that are deleted already
            job.source(f"UPDATE docs SET n = n + 1 WHERE id IN (50, {number}); DELETE FROM keyless WHERE ctid = (SELECT min(ctid) FROM keyless WHERE v = 3)")
            job.converges("docs", "keyless")
        self.assertEqual([total(keyless, what) for what in ("records", "position-deletes", "delete-files")], [100, 2, 1])
        self.assertEqual(total(docs, "position-deletes"), 3)
        self.assert_readers_agree(job, "docs", "keyless")
        job.daemon.command("mirror", "verify", job.source_key, job.sink_key)

        set_properties(docs, {AGE: "0", COUNT: "1"})
        for first in (10, 70):
            job.source(f"DELETE FROM docs WHERE id BETWEEN {first} AND {first + 19}")
            job.converges("docs")
        job.wait(lambda: operations(docs) == ["replace"] and unused_and_missing(docs) == (set(), set()), "the compaction and the expiry")
        self.assertEqual([total(docs, what) for what in ("records", "delete-files")], [60, 0])
        job.source("DELETE FROM docs WHERE id = 99; TRUNCATE keyless")
        job.converges("docs", "keyless")
        self.assertEqual(total(keyless, "delete-files"), 0)
        job.source("DELETE FROM docs")
        job.converges("docs")
        self.assertEqual([total(docs, what) for what in ("data-files", "delete-files")], [0, 0])

    def test_another_engine_compacts_meanwhile(self):
        proxy = self.enterContext(CommitProxy())
        job = self.mirror("CREATE TABLE items (id int PRIMARY KEY, n int); INSERT INTO items SELECT generate_series(1, 100), 0", url=proxy.url)
        table = job.table("items")
        began = table.snapshot()["snapshot-id"]
        job.source("UPDATE items SET n = 1 WHERE id = 1")
        job.converges("items")
        with self.assertRaisesRegex(LookupError, "found new (position )?delete for replaced data file"):
            table.engine("compact", began)
        proxy.faults = [lambda forward: table.engine("compact") and forward()]  # moves the rows that the commit deletes
        job.source("UPDATE items SET n = 2 WHERE id IN (1, 2)")
        job.converges("items")
        job.wait(lambda: operations(table)[-3:] == ["replace", "overwrite", "replace"], "the removal of the delete file that the engine has left")
        self.assertEqual((proxy.faults, total(table, "delete-files")), ([], 1))
        self.assert_readers_agree(job, "items")

    def test_deletes_and_compaction_keep_each_partition_spec(self):
        job = self.mirror("CREATE TABLE items (id int PRIMARY KEY, kind text, n int); INSERT INTO items SELECT i, (ARRAY['a/b', NULL])[1 + i % 2], 0 "
                          "FROM generate_series(1, 40) i", partition_by=["kind"])
        table = job.table("items")
        del job.sink["partition_by"]
        job.reload()
        table.engine("partition", "n")
        for first in (1, 11):
            job.source(f"UPDATE items SET n = 1 WHERE id BETWEEN {first} AND {first + 7}")
            job.converges("items")
        job.wait(lambda: operations(table)[-1] == "replace", "the compaction")
        job.source("DELETE FROM items WHERE id IN (1, 2, 39, 40)")
        job.converges("items")
        self.assertEqual((table.engine("misplaced"), total(table, "delete-files")), ("[]", 4))
        self.assert_readers_agree(job, "items")

    def test_a_reload_publishes_its_delete_files(self):
        job = self.mirror("CREATE TABLE items (id int PRIMARY KEY, n int); INSERT INTO items SELECT generate_series(1, 3000), 0")
        table = job.table("items")
        set_properties(table, {AGE: "0", COUNT: "1"})
        job.capture["snapshot_chunk_rows"] = 100
        job.capture_options = "rate_limit.records_per_second = 300"
        job.reload()
        seen = table.metadata()["last-sequence-number"]
        job.snapshot("items")
        job.wait(lambda: any(each["sequence-number"] > seen and "added-records" in each["summary"] for each in table.metadata()["snapshots"]),
                 "the reload's first rows")
        job.source("UPDATE items SET n = 1 WHERE id = 2; DELETE FROM items WHERE id = 3")
        job.converges("items")
        job.wait(lambda: len(operations(table)) == 1 and unused_and_missing(table) == (set(), set()), "the expiry of the branch's snapshots")
        self.assertEqual(job.differences("items"), "")


class Events(SinkCase):
    def change(self, op, *keys):
        records = ({"key": json.dumps({"n": key}), "payload": json.dumps({"op": op, "after": {"n": key}, "source": {"table": "events"}})} for key in keys)
        self.daemon.command("produce", "db/events", stdin="".join(json.dumps(record) + "\n" for record in records))
        self.settle()

    def test_an_existing_table_changes_only_when_configured(self):
        self.table.create([{"id": 1, "name": "n", "type": "long", "required": False}])
        set_properties(self.table, {"write.delete.mode": "merge-on-read", AGE: "0", COUNT: "1"})  # for the owner's own engine
        self.start(mode="cdc")
        self.change("c", *range(20))
        for n in range(20, 29):
            self.change("c", n)
        self.change("u", 0)
        self.assertEqual((total(self.table, "delete-files"), "replace" in operations(self.table)), (0, False))
        history = operations(self.table)
        self.assertEqual(len(history), self.table.metadata()["last-sequence-number"])
        set_properties(self.table, {"sluice.delete-files.enabled": "true", "sluice.expiry.enabled": "true", "gc.enabled": "false"})
        self.change("u", 1)
        self.assertEqual((total(self.table, "delete-files"), operations(self.table)), (1, [*history, "overwrite"]))
        set_properties(self.table, {"sluice.compaction.enabled": "true", "gc.enabled": "true"})
        self.change("c", 29)
        self.assertEqual((operations(self.table), total(self.table, "data-files"), self.table.values("n")), (["replace"], 1, list(range(30))))

    def test_expiry_keeps_tags_branches_and_shared_files(self):
        self.start()
        self.write_numbers(0, 1)
        set_ref(self.table, "audit", "tag")
        set_ref(self.table, "brief", "tag", **{"max-ref-age-ms": 1})
        self.write_numbers(1, 2)
        self.write_numbers(2, 3)
        set_ref(self.table, "work", "branch", **{"min-snapshots-to-keep": 1})
        set_properties(self.table, {AGE: "0", COUNT: "2"})
        self.table.engine("append_copy")
        self.table.engine("roll_back", self.table.snapshot()["parent-snapshot-id"])
        for n in range(3, 18):
            self.write_numbers(n, n + 1)
        self.assertEqual((sorted(self.table.metadata()["refs"]), len(operations(self.table))), (["audit", "main", "work"], 4))
        self.assertEqual([len(json.loads(self.table.engine("read_ref", name))) for name in ("audit", "work")], [1, 3])
        self.assertLess(total(self.table, "data-files"), 8)
        self.assertEqual(unused_and_missing(self.table), (set(), set()))
        self.assertLessEqual(len(self.table.metadata()["metadata-log"]), 10)

        set_properties(self.table, {COUNT: "many"})
        for n in range(18, 21):
            self.write_numbers(n, n + 1)
        self.wait(lambda: COUNT in self.conditions()["iceberg.maintenance"]["text"], "the warning")
        set_properties(self.table, {COUNT: "1"})
        self.write_numbers(21, 22)
        self.wait(lambda: not self.conditions(), "the warning to end")
        self.assertEqual(self.table.values("n"), list(range(22)))

    def test_expiry_keeps_the_history_that_another_connector_needs(self):
        self.start()
        self.write_numbers(0, 1)
        set_properties(self.table, {AGE: "0", COUNT: "1"})
        self.daemon.http_post("/api/v1/topics", '{"name": "db/other"}')
        self.daemon.deploy("second", connector_file("second", "iceberg_sink", 'topic = "other"', 'batching.flush_interval = "100ms"', table="events",
                                                    **shared_catalog().settings(self.namespace)))
        self.daemon.post("reload")
        for n in (1, 2, 3):
            self.daemon.command("produce", "--lines", "db/other", stdin=f'{{"n": {n}}}\n')
            self.wait(lambda n=n: self.daemon.status("second")["partitions"][0]["committed_next"] == n, "the other connector's commit")
        self.write_numbers(4, 5)
        self.assertEqual((self.table.values("n"), self.conditions()), (list(range(5)), {}))

    def test_a_compaction_that_is_lost_overtaken_or_killed_loses_no_row(self):
        def unanswered(forward):
            forward()

        def overtaken(forward):
            self.table.engine("compact")
            return forward()

        def killed(forward):
            self.daemon.kill()
            forward()

        proxy, count = self.enterContext(CommitProxy()), 0
        self.start(url=proxy.url)
        for fault in (unanswered, overtaken, killed):
            with self.subTest(fault.__name__):
                while not count or total(self.table, "data-files") < 7:
                    self.write_numbers(count, count := count + 1)
                proxy.faults = [lambda forward: forward(), fault]
                self.produce({"n": count})
                count += 1
                self.wait(lambda: not proxy.faults and operations(self.table)[-1] == "replace", "the compaction")
                if fault is killed:
                    self.start(url=proxy.url)
                self.write_numbers(count, count := count + 1)
                self.assertEqual((self.table.values("n"), self.conditions()), (list(range(count)), {}))
                self.assertEqual(unused_and_missing(self.table), (set(), set()))


if __name__ == "__main__":
    main()
