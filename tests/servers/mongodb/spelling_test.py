# SPDX-License-Identifier: Apache-2.0
"""From edition 4, a value has one spelling as a key and inside `doc`."""
import math
import shutil
from datetime import datetime

import bson

from tests.servers.mongodb.columns_test import USER, Case, table_of
from tests.servers.mongodb.documents import OID, VALUES, comparable
from tests.servers.mongodb.mirror_case import Target
from tests.servers.mongodb.mirror_test import IDS, SLOW
from tests.support.command_line import main
from tests.support.connector_files import job_section
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

UUID = bson.Binary(USER.bytes, 4)
# The string with each text is an id too.
SPELLINGS = [(OID, str(OID)), (UUID, str(USER)), (datetime(2026, 3, 1, 10, 0, 0, 120000), "2026-03-01T10:00:00.12Z"), (10001, "10001"), (12.0, "12"),
             (2.5, "2.5"), (bson.Decimal128("19.90"), "19.90"), (bson.Int64(2**53 + 1), str(2**53 + 1)), (b"\x01\xff", "Af8="), (True, "true"),
             (math.inf, "Infinity")]
STRINGS = [text for _, text in SPELLINGS] + ["", " ", "  ", "a", "A", "a ", "a  ", "a\tb", '"a"', "{a", "null", str(USER).upper()]
EVERY_ID = [*{repr(each): each for each in IDS + [key for key, _ in SPELLINGS] + STRINGS + [{"n": bson.Decimal128("1.00"), "of": UUID}]}.values()]


class Spellings(Case):
    def check_every_id(self, *systems):
        """Each id is written by a snapshot and by a change, and then verified and deleted."""
        self.db.t.insert_many([{"_id": each, "n": n, "step": 0} for n, each in enumerate(EVERY_ID)])
        targets = self.declared({"t.n": "int32", "t.step": "int32"}, *systems)

        def expect(step):
            self.drain()
            wanted = sorted((each["n"], step) for each in self.db.t.find({}, {"_id": False}))
            for target in targets:
                self.assertEqual(sorted((row["n"], row["step"]) for row in target.client.rows(table_of(target, "t"))), wanted, target.system)

        expect(0)
        self.db.t.replace_one({"_id": 7}, {"_id": 7.0, "n": 0})
        self.db.t.update_many({}, {"$set": {"step": 1}})
        expect(1)
        self.daemon.start()
        self.assert_verified(targets)
        self.daemon.stop()
        for remainder in 0, 1:
            self.db.t.delete_many({"n": {"$mod": [2, remainder]}})
            expect(1)

    def check_lost_data_directory(self, *systems):
        """Mirrors of edition 3, and then of edition 4, start over in edition 4."""
        def rows(target, table):
            found = [row | {"doc": comparable(row["doc"])} for row in target.client.rows(table_of(target, table))]
            return sorted(map(str, (sorted(row.items()) for row in found)))

        targets = [Target(system, self.daemon) for system in systems]
        for edition, table in (3, "earlier"), (4, "new"):
            self.db[table].insert_many([{"_id": key, "ref": UUID} for key in (UUID, "7", 7, "deleted")])
            for target in targets:
                self.job(target, edition=edition, tables=[table])
            self.drain()
            before = [rows(target, table) for target in targets]
            self.assertEqual({"_id_type" in row for found in before for row in found}, {edition == 4})
            self.db[table].delete_one({"_id": "deleted"})
            shutil.rmtree(self.daemon.data)
            self.declare(targets, {}, tables=[table])
            self.drain()
            for target, found in zip(targets, before, strict=True):
                self.assertEqual(rows(target, table), [row for row in found if "deleted" not in row], target.system)
            shutil.rmtree(self.daemon.data)


class Sql(Spellings):
    def test_distinct_ids_stay_distinct_rows(self):
        self.check_every_id("postgres", "mysql", "sqlite")

    def test_doc_has_every_type(self):
        self.db.t.insert_many([{"_id": each, **VALUES} for each in IDS])
        targets = self.declared({}, "postgres", "sqlite")
        self.daemon.start()
        self.await_equal(targets)
        self.assert_verified(targets)

    def test_a_reference_joins_its_key(self):
        keys = SPELLINGS + [(text, text) for text in STRINGS]
        self.db.users.insert_many([{"_id": key, "n": n} for n, (key, _) in enumerate(keys)])
        self.db.orders.insert_many([{"user": key, "n": n} for n, (key, _) in enumerate(keys)])
        self.db.days.insert_one({"_id": {"user": UUID, "day": datetime(2026, 3, 1)}, "price": 1, "empty": [b"", ""]})
        self.db.days.insert_many([{"price": price} for price in (math.nan, math.inf, -math.inf)])
        (target,) = self.declared({}, "postgres")
        self.drain()
        joined = target.client.sql("SELECT u._id FROM orders o JOIN users u ON u._id = o.doc->>'user' AND u.doc->'n' = o.doc->'n' ORDER BY u.doc->'n'")
        self.assertEqual([row["_id"] for row in joined], [text for _, text in keys])
        self.assertEqual(target.client.sql("SELECT _id::jsonb = doc->'_id' AS same, doc->'empty' AS empty FROM days WHERE _id LIKE '{%'"),
                         [{"same": True, "empty": ["", ""]}])
        prices = target.client.sql("SELECT (doc->>'price')::numeric::text AS price FROM days ORDER BY (doc->>'price')::float8")
        self.assertEqual([row["price"] for row in prices], ["-Infinity", "1", "Infinity", "NaN"])

    def test_verify_repairs_every_id(self):
        self.db.t.insert_many([{"_id": each} for each in EVERY_ID])
        (target,) = self.declared({}, "postgres")
        self.daemon.start()
        self.await_streaming("postgres", "t")
        before = target.client.sql("SELECT * FROM t ORDER BY _id, _id_type")
        target.client.sql("UPDATE t SET doc = '{}'; INSERT INTO t VALUES ('8.25', 'string', '{}')")
        (table,) = self.verify("postgres")["tables"]
        self.assertEqual([table[kind] for kind in ("changed", "missing", "extra")], [len(EVERY_ID), 0, 1])
        (table,) = self.verify("postgres", "--repair")["tables"]
        self.assertEqual((table["result"], table["repair"]["copied"]), ("equal", "keys"))
        self.assertEqual(target.client.sql("SELECT * FROM t ORDER BY _id, _id_type"), before)

    def test_a_hashed_id_is_in_neither_key_column(self):
        self.db.t.insert_many([{"_id": {"email": f"ann{n}@example.com", "of": OID}, "n": n} for n in (1, 2)])
        targets = [Target("postgres", self.daemon) for _ in range(2)]
        for n, field in enumerate(("after.doc._id.email", "after._id")):
            self.job(targets[n], f"job{n}", edition=4, transforms=[{"type": "hash", "fields": [field], "secret": "0123456789abcdef" * 2}])
        self.drain()
        self.db.t.delete_one({"n": 1})
        self.drain()
        for target in targets:
            (row,) = target.client.rows("t")
            self.assertEqual((row["doc"]["n"], "ann" in str(row)), (2, False), row)

    def test_a_one_time_read_resumes_after_a_string_of_digits(self):
        self.db.t.insert_many([{"_id": n} for n in range(100)] + [{"_id": str(n), "pad": "x" * 2000} for n in range(20_000)])
        self.fill("other", 1)
        (target,) = self.declared({}, "postgres", snapshot_only=True, **SLOW)
        self.daemon.start()
        wait_for(lambda: self.daemon.status("postgres_source")["source"]["appended"] > 400, "the strings", tolerate=(TypeError,))
        self.daemon.command("connector", "snapshot", "postgres", "other")  # makes the source reconnect
        self.daemon.wait_for_log("the snapshot of t is complete: 20100 rows")
        self.assertIn("resuming after", self.daemon.log())
        query = "SELECT count(*), count(DISTINCT _id) AS texts FROM t"
        wait_for(lambda: target.client.sql(query) == [{"count": 20_100, "texts": 20_000}], "every row", tolerate=(Exception,))

    def test_an_existing_mirror_keeps_its_spelling(self):
        documents = [{"_id": key, "ref": UUID} for key in (UUID, "7", 7)]
        self.db.t.insert_many(documents)
        (target,) = self.mirror("postgres")
        self.drain()
        before = target.client.sql("SELECT * FROM t ORDER BY _id")
        self.declare([target], {})
        self.db.later.insert_many(documents)
        self.assertNotIn("snapshot of t", self.drain())
        self.assertEqual(target.client.sql("SELECT * FROM later ORDER BY _id"), before)
        self.declare([target], {"t.ref": "uuid"}, position_name="2")
        self.drain()
        self.assertEqual(target.client.sql("SELECT * FROM t ORDER BY _id"), [row | {"ref": str(USER)} for row in before])
        self.daemon.start()
        self.assert_verified([target])
        self.daemon.command("connector", "pause", "postgres_source")
        wait_for(lambda: self.daemon.status("postgres_source")["state"] == "paused", "the paused source")
        self.daemon.command("state", "reset", "postgres_source")
        self.daemon.stop()
        self.daemon.start()
        self.daemon.command("connector", "resume", "postgres_source")
        wait_for(lambda: "the snapshot of t is complete" in self.daemon.log(), "the reload")
        self.db.t.insert_one({"_id": "8"})
        wait_for(lambda: len(target.client.rows("t")) == 4, "the change after the reload")
        self.assertEqual(target.client.sql("""SELECT * FROM t WHERE _id <> '"8"' ORDER BY _id"""), [row | {"ref": str(USER)} for row in before])

    def test_a_table_keeps_its_spelling_without_the_data_directory(self):
        self.check_lost_data_directory("postgres", "mysql", "sqlite")

    def test_a_first_one_off_run_fails_if_the_destination_refuses_the_login(self):
        self.fill("t", 1)
        sink = job_section("sink", "postgres_sink", url=Target("postgres", self.daemon).client.url + "_missing")
        self.daemon.deploy("postgres", "edition = 4\n" + job_section("source", "mongodb_source", **self.source) + sink)
        self.assertIn('_missing" does not exist', self.drain(code=1))

    def test_a_source_without_a_state_waits_for_the_destination(self):
        self.db.t.insert_one({"_id": "7"})
        (target,) = self.mirror("postgres")
        self.drain()
        shutil.rmtree(self.daemon.data)
        self.db.t.insert_one({"_id": "8"})
        sink = job_section("sink", "postgres_sink", url=f"postgres://sluice@127.0.0.1:{reserve_port()}/shop")
        self.daemon.deploy("postgres", "edition = 4\n" + job_section("source", "mongodb_source", **self.source) + sink)
        self.daemon.start()
        wait_for(lambda: "existing tables of postgres_sink" in str(self.daemon.status("postgres_source")["last_error"]), "the waiting source")
        self.declare([target], {})
        self.daemon.command("reload")
        wait_for(lambda: len(target.client.rows("t")) == 2, "the reload")
        self.assertEqual(target.client.sql("SELECT * FROM t ORDER BY _id"), [{"_id": f'"{n}"', "doc": {"_id": n}} for n in "78"])


class Stores(Spellings):
    def test_distinct_ids_stay_distinct_rows(self):
        self.check_every_id("clickhouse", "opensearch")

    def test_a_table_keeps_its_spelling_without_the_data_directory(self):
        self.check_lost_data_directory("clickhouse", "opensearch")


if __name__ == "__main__":
    main()
