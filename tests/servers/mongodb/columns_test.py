# SPDX-License-Identifier: Apache-2.0
"""Declared columns, as each target's own queries see them."""
import json
import math
import tomllib
import uuid
from datetime import UTC, date, datetime
from decimal import Decimal

import bson

from tests.integration.copy.copy_case import CommandCase
from tests.servers.matrix.ends import PARQUET_LIBRARIES, with_arrow
from tests.servers.mongodb.documents import OID
from tests.servers.mongodb.mirror_case import Target
from tests.servers.mongodb.mirror_test import SLOW, Shop
from tests.support.command_line import SOURCE, main
from tests.support.waiting import wait_for

USER = uuid.UUID("624ad879-d338-40a1-a4ab-4964713678a5")
PLACED = datetime(2026, 3, 1, 10, 0, 0, 120000)
TYPES = {"paid": "boolean", "small": "int16", "n": "int32", "big": "int64", "ratio": "float", "weight": "double", "total": "decimal(10,2)",
         "exact": "decimal", "city": "string from customer.address.city", "code": "string(3)", "ref": "string", "owner": "uuid",
         "owner_text": "string from owner", "raw": "binary", "items": "json", "sku": "string from items.1.sku", "born": "date",
         "placed": "timestamptz", "naive": "timestamp(3) from placed"}
ORDER = {"paid": True, "small": -7, "n": 7.0, "big": bson.Int64(2**63 - 1), "ratio": 0.5, "weight": 0.1, "total": bson.Decimal128("19.9"), "exact": 0.25,
         "customer": {"address": {"city": "Zürich " * 20}}, "code": "äöü", "ref": OID, "owner": bson.Binary(USER.bytes, 4), "raw": b"\0\xff" * 40,
         "items": [{"sku": "a"}, {"sku": "b", "price": 1.5}], "born": datetime(1969, 12, 31), "placed": PLACED}
ROW = {"paid": True, "small": -7, "n": 7, "big": 2**63 - 1, "ratio": 0.5, "weight": 0.1, "total": Decimal("19.90"), "exact": Decimal("0.25"),
       "city": "Zürich " * 20, "code": "äöü", "ref": str(OID), "owner": str(USER), "owner_text": str(USER), "raw": "00ff" * 40, "items": ORDER["items"],
       "sku": "b", "born": date(1969, 12, 31), "placed": PLACED.replace(tzinfo=UTC), "naive": PLACED}


def of(collection, columns):
    return {f"{collection}.{name}": definition for name, definition in columns.items()}


def table_of(target, name):
    if target.system != "opensearch":
        return name
    # After a reload, the name is an alias.
    indexes = target.client.call("GET", f"{target.name}.*/_alias")
    return next(each for index, found in indexes.items() for each in (index, *found["aliases"]) if each.endswith("." + name))


def values(target, table, *columns):
    """The rows as text, in the order of their first column."""
    rows = target.client.rows(table_of(target, table))
    return sorted(tuple(None if row.get(name) is None else str(row[name]) for name in columns) for row in rows)


class Case(Shop):
    def declare(self, targets, columns, **settings):
        for target in targets:
            self.job(target, edition=4, columns=columns, **settings)

    def declared(self, columns, *systems, **settings):
        return self.mirror(*systems, edition=4, columns=columns, **settings)

    def assert_verified(self, targets):
        for target in targets:
            self.await_streaming(target.system, *self.db.list_collection_names())
            for table in self.verify(target.system)["tables"]:
                self.assertEqual((table["result"], table.get("skipped_columns", [])), ("equal", []), (target.system, table))

    def conditions(self, job):
        return {(each["code"], each["subject"]) for each in self.daemon.status(job + "_source")["conditions"]}

    def check_types(self, *systems):
        """Two orders arrive in the snapshot and two as changes. One of each pair ends without its fields."""
        self.db.orders.insert_many([{"_id": 1, **ORDER}, {"_id": 2, "customer": {}, "items": None, "paid": None}])
        targets = self.declared(of("orders", TYPES), *systems)
        self.drain()
        self.db.orders.insert_many([{"_id": 3, **ORDER}, {"_id": 4, **ORDER}])
        self.drain()
        self.db.orders.update_one({"_id": 4}, {"$unset": dict.fromkeys(ORDER, 1)})
        self.drain()
        self.daemon.start()
        self.assert_verified(targets)
        for system in systems:
            self.assertEqual((self.problems(system), self.conditions(system)), ([], set()))
        return targets

    def check_changed_declarations(self, *systems):
        self.db.t.insert_many([{"_id": n, "k": n, "a": f"text {n}", "b": n * 10, "c": {"d": n + 100}} for n in (1, 2)])
        self.fill("other", 1)
        targets = self.declared({}, *systems)
        self.drain()
        for columns, expected in (({"k": "int32", "v": "string from a"}, ["text 1", "text 2"]), ({"k": "int32", "v": "int64 from b"}, ["10", "20"]),
                                  ({"k": "int32", "v": "int64 from c.d"}, ["101", "102"]), ({"k": "int32"}, [None, None])):
            self.declare(targets, of("t", columns))
            output = self.drain()
            self.assertNotIn("snapshot of other", output)
            self.assertIn("snapshot of t", output)
            for target in targets:
                self.assertEqual(values(target, "t", "k", "v"), list(zip("12", expected)), (target.system, columns))
        self.assertNotIn("snapshot of", self.drain())
        self.daemon.start()
        self.assert_verified(targets)
        self.assertEqual([problem for system in systems for problem in self.problems(system)], [])


class Sql(Case):
    def test_postgres_mysql_and_sqlite_get_typed_columns(self):
        postgres, mysql, sqlite = self.check_types("postgres", "mysql", "sqlite")
        names = ", ".join(name if name != "raw" else "encode(raw, 'hex') AS raw" for name in TYPES)
        self.assertEqual(postgres.client.sql(f"SELECT {names} FROM orders ORDER BY _id"), [ROW, dict.fromkeys(ROW)] * 2)
        query = "SELECT sum(total) AS total, count(city) AS cities, max(year(placed)) AS year FROM orders"
        self.assertEqual(mysql.client.sql(query), [{"total": Decimal("39.80"), "cities": 2, "year": 2026}])
        self.assertEqual([(row["n"], row["total"], row["raw"]) for row in sqlite.client.rows("orders") if row["paid"]], [(7, 19.9, ORDER["raw"])] * 2)
        postgres.client.sql("UPDATE orders SET total = 0 WHERE _id = '1'; UPDATE orders SET n = 1 WHERE _id = '2'")
        self.assertEqual(self.verify("postgres")["tables"][0]["changed"], 2)
        self.assertEqual(self.verify("postgres", "--repair")["tables"][0]["result"], "equal")

    def test_a_changed_declaration_rewrites_only_its_table(self):
        self.check_changed_declarations("postgres", "mysql", "sqlite")

    def test_a_declaration_changes_during_a_snapshot(self):
        self.db.t.insert_many([{"_id": n, "a": 1, "b": 2, "pad": "x" * 2000} for n in range(4000)])
        (target,) = self.declared({"t.v": "int32 from a"}, "postgres", **SLOW)
        self.daemon.start()
        wait_for(lambda: self.daemon.status("postgres_source")["source"]["appended"] > 400, "a part of the snapshot", tolerate=(TypeError,))
        self.daemon.kill()
        self.declare([target], {"t.v": "int32 from b"})
        self.drain()
        self.assertEqual(target.client.sql("SELECT v, count(*) FROM t GROUP BY v"), [{"v": 2, "count": 4000}])

    def test_a_value_of_another_type_is_null_and_reported(self):
        misfits = {"boolean": 1, "int16": 2**15, "int64": 1.5, "double": "1", "decimal(4,2)": math.nan, "decimal(3,1)": 100, "string": 7,
                   "string(2)": "abc", "uuid": bson.Binary(USER.bytes, 3), "binary": "ff", "timestamptz": "2026-03-01T10:00:00Z", "int32": [1],
                   "id": [1]}
        columns = {f"c{n}": kind for n, kind in enumerate(misfits)} | {"each": "int32 from list.n"}
        document = {f"c{n}": value for n, value in enumerate(misfits.values())} | {"list": [{"n": 1}], "price": 1.239, "at": PLACED, "nan": math.nan}
        self.db.t.insert_one(document | {"text": "a\0b"})
        others = {"price": "decimal(4,2)", "at": "date", "nan": "decimal", "text": "string", "absent": "int32 from price.n"}
        (target,) = self.declared(of("t", columns | others), "postgres")
        self.daemon.start()
        self.await_streaming("postgres", "t")
        self.assertEqual(values(target, "t", *columns, *others), [(*[None] * len(columns), "1.24", "2026-03-01", "NaN", "a\u2400b", None)])
        self.assertEqual(target.client.sql("SELECT doc->'c2' AS kept FROM t"), [{"kept": 1.5}])
        self.assertEqual(self.conditions("postgres"),
                         {("value.replaced", f"t.{name}") for name in columns} | {("value.rounded", "t.price"), ("value.rounded", "t.at")})
        self.assertIn("value in doc.", self.daemon.status("postgres_source")["conditions"][0]["hint"])
        self.assert_verified([target])
        self.daemon.stop()
        self.declare([target], {"t.c2": "double", "t.c3": "double"})
        self.drain()
        self.daemon.start()
        self.await_streaming("postgres", "t")
        self.assertEqual((values(target, "t", "c2", "c3"), self.conditions("postgres")), ([("1.5", None)], {("value.replaced", "t.c3")}))

    def test_mistakes_are_refused_or_reported(self):
        self.fill("t", 1)
        target = Target("postgres", self.daemon)
        for columns, problem in (({"t.doc": "json"}, "name of another column"), ({"t._ID": "string"}, "name of another column"),
                                 ({"t.a": "int32", "t.A": "int32"}, "name of another column"), ({"total": "int32"}, "must name one collection"),
                                 ({"*.a": "int32"}, "must name one collection"), ({"t.a": "list<string>"}, "cannot have the type"),
                                 ({"t.a": "money"}, "cannot have the type"), ({"t.a": "int32 from a..b"}, "invalid path"),
                                 ({"t.a": "int32 from a[0]"}, "invalid path"), ({"logs.a": "int32"}, "does not read")):
            self.declare([target], columns, exclude_tables=["logs"])
            self.assertIn(problem, self.daemon.cli("check", code=5))
        self.declare([target], {"T.of": "string"})
        self.daemon.start()
        wait_for(lambda: self.conditions("postgres") == {("mongodb.no_collection", "T")}, "the warning")
        self.fill("T", 1)
        self.await_streaming("postgres", "T")
        self.assertEqual((target.client.sql('SELECT "of" FROM "T"'), self.problems("postgres")), ([{"of": "T"}], []))

    def test_mongodb_gets_the_documents_unchanged(self):
        self.db.orders.insert_one(ORDER | {"n": "seven"})
        targets = self.declared(of("orders", TYPES), "mongodb")
        self.drain()
        self.assert_equal(targets)

    def test_a_hidden_field_is_hidden_in_its_column_too(self):
        self.db.t.insert_one({"user": {"email": "ann@example.com"}, "n": 1})
        target, columns = Target("postgres", self.daemon), {"t.mail": "string from user.email", "t.n": "int32"}
        for field, missing in (("after.doc.user.email", "after.mail"), ("user", "after.mail"), ("after.mail", "after.doc.user.email"), ("n", "after.n")):
            self.declare([target], columns, transforms=[{"type": "mask", "fields": [field]}])
            self.assertIn(f'add "{missing}"', self.daemon.cli("check", code=5))
        cards = {"type": "mask", "fields": ["after"], "pattern": "[0-9]{16}"}
        self.declare([target], columns, transforms=[{"type": "mask", "fields": ["after.doc.user.email"]}, cards])
        self.assertIn('add "after.mail"', self.daemon.cli("check", code=5))
        self.declare([target], {"t.owner": "json from user"}, transforms=[{"type": "mask", "fields": ["user.email", "user.phone", "after.owner.email"]}])
        self.assertIn('add "after.owner.phone"', self.daemon.cli("check", code=5))
        self.declare([target], columns, transforms=[cards, {"type": "delete_fields", "fields": ["after.doc"]}])
        self.daemon.cli("check")
        self.declare([target], columns, transforms=[{"type": "mask", "fields": ["after.doc.user.email", "after.mail"]}])
        self.drain()
        self.assertEqual(target.client.sql("SELECT mail, doc->'user'->>'email' AS email, n FROM t"), [{"mail": "***", "email": "***", "n": 1}])

    def test_the_guides_columns_join(self):
        section = (SOURCE / "docs/guides/mirror.md").read_text().split("## From MongoDB")[1].split("\n## ")[0]
        source, query = (section.split(f"```{language}\n")[-1].split("```")[0] for language in ("toml", "sql"))
        ids = [OID, str(OID), bson.Binary(USER.bytes, 4), str(USER), 7, "7", 2.5, bson.Decimal128("19.90"), 0.1, bson.Decimal128("0.1"), 1e20, math.nan,
               PLACED, "a", "a ", "A", {"shop": 1}]
        equal = [7.0, bson.Int64(7), {"shop": 1.0}, *map(bson.Decimal128, ("7.00", "2.50", "19.9", "0.10", "1E+20", "NaN", "-19.9", "1E+400"))]
        self.db.customers.insert_many([{"_id": key, "address": {"city": f"city {n}"}} for n, key in enumerate(ids)])
        self.db.orders.insert_many([{"customer": key, "total": bson.Decimal128(f"{n}.10"), "placed": datetime(year, 3, 1)}
                                    for n, key in enumerate(ids + equal) for year in (2020, 2026)])
        targets = self.declared(tomllib.loads(source)["source"]["columns"], "postgres", "mysql")
        self.drain()
        looked_up = self.db.orders.aggregate([{"$match": {"placed": {"$gte": datetime(2026, 1, 1)}}},
                                              {"$lookup": {"from": "customers", "localField": "customer", "foreignField": "_id", "as": "c"}},
                                              {"$unwind": "$c"}, {"$group": {"_id": "$c.address.city", "total": {"$sum": "$total"}}}])
        wanted = sorted((each["_id"], each["total"].to_decimal()) for each in looked_up)
        self.assertEqual(len(wanted), len(ids))
        for target in targets:
            self.assertEqual(sorted(tuple(row.values()) for row in target.client.sql(query)), wanted, target.system)
        self.daemon.start()
        self.assert_verified(targets)
        self.assertEqual(self.conditions("postgres"), set())


class Copies(Case, CommandCase):
    def setUp(self):
        Case.setUp(self)
        CommandCase.setUp(self)

    def test_a_copy_fills_the_columns_and_names_misfits(self):
        self.db.t.insert_many([{"n": 1}, {"n": 2}, {"n": "three"}])
        target = Target("postgres", self.daemon)
        output = self.finish(self.start(self.url, target.client.url, "--source-option", "columns=" + json.dumps({"t.n": "int32"})))
        self.assertIn("some values do not fit column t.n", "".join(output))
        self.assertEqual(target.client.sql("SELECT sum(n), count(*) FROM t"), [{"sum": 3, "count": 3}])

    def test_a_copy_keeps_the_keys_of_the_table_that_it_replaces(self):
        self.db.t.insert_many([{"_id": 8}, {"_id": "7"}])
        earlier, new = Target("postgres", self.daemon), Target("postgres", self.daemon)
        self.copy(self.url, earlier.client.url, "--source-option", "plain_values=false")
        self.copy(self.url, new.client.url)
        self.db.later.insert_one({"_id": "7"})
        for target in earlier, new:
            self.copy(self.url, target.client.url, "--replace")
        self.assertEqual([values(earlier, name, "_id", "_id_type") for name in ("t", "later")], [[('"7"', None), ("8", None)], [('"7"', None)]])
        self.assertEqual([values(new, name, "_id", "_id_type") for name in ("t", "later")], [[("7", "string"), ("8", "")], [("7", "string")]])

    def test_a_copy_over_both_spellings_leaves_one(self):
        for name in "earlier", "new":
            self.db[name].insert_one({"_id": "7"})
        target = Target("postgres", self.daemon)
        self.copy(self.url, target.client.url, "--table", "earlier", "--source-option", "plain_values=false")
        self.copy(self.url, target.client.url, "--table", "new")
        self.copy(self.url, target.client.url, "--replace")
        self.assertEqual([values(target, name, "_id", "_id_type") for name in ("earlier", "new")], [[("7", "string")]] * 2)

    def test_parquet_gets_typed_columns(self):
        self.db.orders.insert_many([dict(ORDER), {}])
        self.env["LD_LIBRARY_PATH"] = str(PARQUET_LIBRARIES)
        self.copy(self.url, "orders.parquet", "--table", "orders", "--source-option", "columns=" + json.dumps(of("orders", TYPES)))
        query = "SELECT sum(total)::text, typeof(any_value(total)), max(year(born)), count(placed), count(*) FROM "
        found = with_arrow("import duckdb, sys; print(*duckdb.sql(sys.argv[1]).fetchall()[0])", query + f"'{self.root}/orders.parquet'")
        self.assertEqual(found.split(), ["19.90", "DECIMAL(10,2)", "1969", "1", "2"])

    def test_a_one_time_job_reads_again_for_a_new_column(self):
        self.fill("t", 2)
        targets = self.declared({}, "postgres", snapshot_only=True)
        self.drain()
        self.declare(targets, {"t.n": "int32 from _id"}, snapshot_only=True)
        self.drain()
        self.assertEqual(values(targets[0], "t", "n"), [("0",), ("1",)])


class Stores(Case):
    def test_clickhouse_and_opensearch_get_typed_columns(self):
        clickhouse, opensearch = self.check_types("clickhouse", "opensearch")
        query = f"SELECT sum(total), count(city), max(toYear(placed)), min(born) FROM {clickhouse.name}.orders"
        self.assertEqual(clickhouse.client.query(query).split(), ["39.8", "2", "2026", "1969-12-31"])
        index = table_of(opensearch, "orders")
        opensearch.client.call("POST", f"{index}/_refresh")
        found = opensearch.client.call("POST", f"{index}/_search", {"query": {"range": {"placed": {"gte": "2026-03-01"}}}, "aggs": {"n": {"sum": {"field": "n"}}}})
        self.assertEqual((sorted(hit["_id"] for hit in found["hits"]["hits"]), found["aggregations"]["n"]["value"]), (["1", "3"], 14))

    def test_a_changed_declaration_rewrites_only_its_table(self):
        self.check_changed_declarations("clickhouse", "opensearch")


if __name__ == "__main__":
    main()
