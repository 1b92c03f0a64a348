# SPDX-License-Identifier: Apache-2.0
"""iceberg_sink with `native_types`: its types, and values that do not fit them."""
import json
import unittest

from tests.servers.iceberg.job import QUICK, LakeJob, SinkCase
from tests.servers.postgres.database import TOASTED
from tests.servers.postgres.mirror_case import shared_server
from tests.support.command_line import main

ORIGINAL = "_sluice_original_"


def rows_of(table):
    return {row.pop("id"): {name.replace(ORIGINAL, "was "): value for name, value in row.items() if value is not None} for row in table.rows()}


class Mirror(unittest.TestCase):
    def mirror(self, script, **sink):
        job = self.enterContext(LakeJob(shared_server()))
        job.source(script)
        job.capture["tables"] = ["*.*"]
        job.sink |= {"native_types": True, "table": "{plain_name}"} | sink
        job.start().settle()
        return job

    def verify(self, job, script="SELECT 1"):
        job.source(script)
        job.settle()
        job.daemon.command("mirror", "verify", job.source_key, job.sink_key)

    # github.com/apache/paimon/pull/8610 and github.com/Snowflake-Labs/pg_lake/pull/248
    def test_odd_values_keep_their_originals_through_changes_and_a_reload(self):
        columns = "id int, n numeric, wide numeric(50, 2), tiny numeric(10, 20), due date, t time, days date[], rates numeric(5, 2)[], body text"
        rows = f"""(1, 9.5, 1, 0, '2024-01-02', '01:02:03', '{{2024-01-02}}', '{{1.5}}', NULL), (2, 1 / 3.0, NULL, NULL, NULL, NULL, NULL, NULL, {TOASTED}),
                   (3, 'NaN', NULL, NULL, 'infinity', '24:00', '{{"0044-03-15 BC"}}', '{{{{1}},{{NaN}}}}', NULL)"""
        job = self.mirror(f"""CREATE SCHEMA sales; CREATE TABLE film ({columns}, PRIMARY KEY (id)); CREATE TABLE sales.film ({columns});
                              ALTER TABLE sales.film REPLICA IDENTITY FULL; INSERT INTO film VALUES {rows}; INSERT INTO sales.film VALUES {rows}""")
        tables = job.table("film"), job.table("sales_film")
        for table in tables:
            self.assertEqual([table.columns()[name] for name in ("n", "wide", "tiny")], ["decimal(38, 18)", "decimal(38, 2)", "decimal(20, 20)"])
            self.assertEqual(rows_of(table)[3], {"was n": "NaN", "due": "9999-12-31", "was due": "infinity", "t": "23:59:59.999999", "was t": "24:00:00",
                                                 "days": ["0001-01-01"], "was days": '{"0044-03-15 BC"}', "was rates": "{{1.00},{NaN}}"})
        self.verify(job, "".join(f"""INSERT INTO {name} (id, n, days) SELECT i, i / 7.0 / 1000, '{{2024-01-02,NULL}}' FROM generate_series(10, 200) i;
                                     UPDATE {name} SET n = 2 WHERE id IN (2, 3, 50); ALTER TABLE {name} RENAME due TO ends; ALTER TABLE {name} DROP t;
                                     DELETE FROM {name} WHERE id IN (1, 60);""" for name in ("film", "sales.film")))
        self.assertEqual(rows_of(tables[0]), rows_of(tables[1]))
        self.assertEqual(set(rows_of(tables[0])[3]), {"n", "ends", "was ends", "days", "was days", "was rates"})
        job.source("UPDATE film SET rates = NULL; ALTER TABLE film ADD seen timestamptz DEFAULT '-infinity'")
        job.wait(lambda: rows_of(tables[0])[3].get("was seen") == "-infinity", "the reload")
        self.verify(job)
        self.assertEqual({found["code"] for found in job.daemon.status(job.sink_key)["conditions"]}, {"value.rounded", "value.replaced"})

    def test_notations_are_read_without_create_tables(self):
        job = self.mirror("CREATE TABLE t (id int PRIMARY KEY, span interval, fee money); INSERT INTO t VALUES (1, '1 day', 1)")
        job.sink["create_tables"] = False
        job.reload()
        self.verify(job, "INSERT INTO t VALUES (2, '2 days', 1000)")
        self.assertEqual(rows_of(job.table("t"))[2], {"span": "172800.000000", "fee": "1000.00"})
        job.source("INSERT INTO t VALUES (3, '1 mon', 1)")
        job.complains(ORIGINAL + "span")

    def test_an_existing_table_keeps_its_types_and_a_key_must_fit(self):
        job = self.mirror("CREATE TABLE old (id int PRIMARY KEY, n numeric); INSERT INTO old VALUES (1, 1.5)", native_types=False)
        job.sink["native_types"] = True
        job.reload()
        self.verify(job, "INSERT INTO old VALUES (2, 'NaN'); CREATE TABLE new (n numeric, wide numeric(50), PRIMARY KEY (wide, n)); INSERT INTO new VALUES (1.5, 1e49)")
        job.wait(lambda: job.table("new").rows(), "the new table")
        self.assertEqual((job.table("old").values("n"), job.table("new").columns()), (["1.5", "NaN"], {"n": "decimal(38, 18)", "wide": "string"}))
        job.source("INSERT INTO new VALUES (1 / 3.0, 1)")
        job.complains("held.*key column new.n")

    def test_only_a_new_table_gets_narrow_numbers(self):
        job = self.mirror("CREATE TABLE old (id int PRIMARY KEY, n numeric); INSERT INTO old VALUES (1, 1.5)")
        job.sink["narrow_numbers"] = True
        job.reload()
        self.verify(job, "INSERT INTO old VALUES (2, 2); CREATE TABLE new (id numeric PRIMARY KEY, n numeric); INSERT INTO new VALUES (-1, 1), (300, 2)")
        job.wait(lambda: job.table("new").rows(), "the new table")
        self.verify(job, "UPDATE new SET n = 0.0000000015 WHERE id = -1; DELETE FROM new WHERE id = 300")
        self.assertEqual([job.table(name).columns()["n"] for name in ("old", "new")], ["decimal(38, 18)", "decimal(38, 9)"])
        self.assertEqual([row[f"{ORIGINAL}n"] for row in job.table("new").rows()], ["0.0000000015"])


class Plain(SinkCase):
    def send(self, description, *rows, header="sluice.schema"):
        lines = (json.dumps({"payload": json.dumps(row), "headers": [{"name": header, "value": description}]}) + "\n" for row in rows)
        self.daemon.command("produce", "db/events", stdin="".join(lines))
        self.settle()

    def test_a_value_never_turns_a_described_column_into_text(self):
        self.start(native_types=True, mode="upsert")
        self.send("key(id) struct<id: int64, n: int64, at: timestamp(ns), day: date>", {"id": 1, "n": 9, "day": "soon", "guess": 1},
                  {"id": 2, "at": "2024-01-02T03:04:05.000001001"}, {"id": 2.5}, {"id": 3, "guess": "x"}, {"id": 4, "day": "x", f"{ORIGINAL}day": "own"})
        self.send("key(id) struct<id: int64, n: decimal(18,2), day: string>", {"id": 5, "n": 0.25, "day": "never"}, {"id": 1, "n": 9, "day": "2024-01-02"})
        self.assertEqual(rows_of(self.table), {
            1: {"n": "9.00", "day": "2024-01-02"}, 2: {"at": "2024-01-02T03:04:05.000001", "was at": "2024-01-02T03:04:05.000001001"},
            4: {"was day": "own"}, 5: {"n": "0.25", "was day": "never"}})
        self.assertEqual((self.dead_letters(), {code: found["subject"] for code, found in self.conditions().items()}),
                         (2, {"value.rounded": "events.at", "value.replaced": "events.day"}))

    def test_notations_are_read_without_create_tables(self):
        columns = json.dumps({"id": [23, -1, 1], "span": [1186, -1, 0], "term": [1186, -1, 0], "mask": ["mysql:bit(3)", -1, 0, 1560, 3]})
        row = {"span": "1 day", "term": "1 mon", "mask": "101"}
        self.start(native_types=True)
        self.send(columns, row | {"id": 1}, header="postgres.columns")
        self.start(native_types=True, create_tables=False)
        self.send(columns, row | {"id": 2}, row | {"id": 3, "span": "1 mon"}, header="postgres.columns")
        stored = {"span": "86400.000000", "term": "2592000.000000", "was term": "1 mon", "mask": 5}
        self.assertEqual((rows_of(self.table), self.dead_letters()), ({1: stored, 2: stored}, 1))

    def test_edition_3_infers_times_and_keeps_every_row(self):
        self.start(f"edition = 3\n{QUICK}")
        self.write({"id": 1, "at": "2026-03-01T09:00:00+02:00", "day": "2026-03-01", "amount": None, "n": 1, "count": 7, "never": None})
        self.write({"id": 2, "at": "n/a", "amount": 19.9, "n": "n/a", "count": "007", "day": "n/a"})
        self.send("struct<price: decimal(9,2)>", {"id": 3, "at": "2026-03-01T09:00:00.000000001Z", "day": "2026-03-02T12:00:00Z", "amount": 100, "n": 1.5,
                                                  "price": 2, "tags": []}, {"id": 4, "day": "2026-03-03"})
        self.assertEqual({name: kind for name, kind in self.table.columns().items() if not name.startswith(ORIGINAL)}, {
            "id": "long", "at": "timestamptz", "day": "timestamptz", "amount": "double", "n": "double", "count": "long", "price": "decimal(9, 2)",
            "tags": "string"})
        self.assertEqual(rows_of(self.table), {
            1: {"at": "2026-03-01T07:00Z", "day": "2026-03-01T00:00Z", "n": 1, "count": 7},
            2: {"was at": "n/a", "amount": 19.9, "was n": "n/a", "count": 7, "was count": "007", "was day": "n/a"},
            3: {"at": "2026-03-01T09:00Z", "was at": "2026-03-01T09:00:00.000000001Z", "day": "2026-03-02T12:00Z", "amount": 100, "n": 1.5,
                "price": "2.00", "tags": "[]"},
            4: {"day": "2026-03-03T00:00Z"}})
        self.assertEqual((self.dead_letters(), set(self.conditions())), (0, {"value.rounded", "value.replaced"}))

    def test_a_name_that_iceberg_reserves_does_not_stop_the_sink(self):
        self.start(mode="upsert", partition_by=["truncate(100, id)"])
        described = "key(id) struct<id: int64, s: struct<a: int64>>"
        self.send(described, {"id": 0, "1a": 1, "_1a": 2}, *({"id": n, "s": {"a": n}, "a b": n, "_pos": n, "_file": n} for n in range(9)))
        self.send(described, {"id": 1, "id_truncate": 1}, {"id": 1, "s.a": 1}, {"id": 1, "a_x20b": 1}, {"id": 1, "_file": 10})
        self.assertEqual((self.table.values("_file"), self.dead_letters()), ([0, *range(2, 9), 10], 4))
        self.send('table "t" struct<id: int64>', {"id": 1})
        self.assertEqual({code: found["severity"] for code, found in self.conditions().items()}, {"iceberg.no_key": "info"})

    def test_an_existing_table_keeps_its_types(self):
        self.start()
        self.write({"id": 1, "deep": json.loads("[" * 150 + "]" * 150)})
        self.start(native_types=True)
        self.send("struct<id: int64, at: timestamp(ns)>", {"id": 2, "at": "2024-01-02T03:04:05"}, {"id": "x"})
        self.assertEqual((self.table.columns(), self.table.values("id")), ({"id": "long", "deep": "string", "at": "string"}, [1, 2]))


if __name__ == "__main__":
    main()
