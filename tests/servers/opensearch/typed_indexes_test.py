# SPDX-License-Identifier: Apache-2.0
"""The indexes that elasticsearch_sink maps from described types, and the hosted forms of the server."""
import http.client
import json
import os
import random
import urllib.parse
from contextlib import closing
from unittest import mock

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from tests.servers.document_cases import EDITION_3, DocumentCases, described
from tests.servers.matrix import origins
from tests.servers.mirror_conformance.servers import shared
from tests.servers.opensearch.adapter import Server
from tests.support import catalogue
from tests.support.catalogue_http import request
from tests.support.command_line import BUILD, main
from tests.support.connector_files import toml
from tests.support.minio_server import isolate_from_aws
from tests.support.postgres_server import Postgres
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.seed import choose_seed

TOASTED = "(SELECT string_agg(md5(i::text), ' ') FROM generate_series(1, 1200) i)"
RESERVED = ["_index", "_source", "_version", "_routing", "_seq_no", "_primary_term", "_ignored", "_field_names", "_nested_path", "_data_stream_timestamp"]


class Case(catalogue.SinkCase):
    plugin, build = "elasticsearch_sink", BUILD

    def setUp(self):
        self.server = shared(Server)
        super().setUp()

    def call(self, method, path, body=None):
        return json.loads(request(method, f"{self.server.url}/{self.name}-{path}", json.dumps(body) if body else ""))

    def documents(self, index="t", **body):
        self.call("POST", f"{index}/_refresh")
        return [hit["_source"] for hit in self.call("POST", f"{index}/_search", {"size": 1000, "sort": ["id"], **body})["hits"]["hits"]]

    def ids(self, index="t", **query):
        return [document["id"] for document in self.documents(index, query=query or {"match_all": {}})]

    def types(self, index="t"):
        [found] = self.call("GET", f"{index}/_mapping").values()
        return {name: field.get("type", "object") for name, field in found["mappings"]["properties"].items()}

    def conditions(self):
        return {(found["code"], found["subject"].split(".")[-1]) for found in self.status()["conditions"]}

    def settings(self, **settings):
        return {"url": self.server.url, "index": self.name + "-{plain_name}", "checkpoint_index": f"state-{self.name}", **settings}

    def start_mirror(self, **settings):
        self.daemon.define(self.name, self.plugin, self.settings(mode="cdc", **settings), "edition = 2\nrequest_snapshots = true",
                           'topic_pattern = "public.*"')

    def mirror(self, sql, **settings):
        self.postgres = self.enterContext(Postgres())
        self.sql(sql)
        source = {"connection": self.postgres.uri("postgres"), "tables": ["public.*"], "mirror_protocol": 3}
        self.daemon.define("capture", "postgres_cdc_source", source)
        self.start_mirror(**settings)

    def sql(self, text):
        self.postgres.sql("postgres", text)

    def finds(self, ids, index="t", **query):
        def found():
            try:
                return self.ids(index, **query) == ids
            except RuntimeError:  # the index is being created or replaced
                return False

        self.wait(found, f"{ids} for {query}")

    def verify(self):
        self.wait(lambda: all(code.startswith("value.") for code, _ in self.conditions()), "a complete mirror")
        code, *output = self.daemon.run("mirror", "verify", "capture", self.name)
        self.assertEqual(code, 0, "".join(output))

    def rows(self, schema, *rows):
        self.deliver([{"key": str(row["id"]), "payload": json.dumps(row), "headers": [{"name": "sluice.schema", "value": schema}]} for row in rows])


class Mirror(Case):
    def test_microseconds_and_distant_years_filter_and_sort(self):
        self.mirror("CREATE TABLE t (id int PRIMARY KEY, at timestamptz, title text); INSERT INTO t VALUES (1, '2024-01-01 0:0:0.000002Z', '2024-05-01'),"
                    "(2, '2024-01-01 0:0:0.000001Z', 'Two Words'), (3, '1901-01-01Z', ''), (4, '9999-01-01Z', ''), (5, 'infinity', '')")
        self.finds([1, 2, 3, 4, 5], "public.t")
        self.assertEqual([row["id"] for row in self.documents(sort=["at", "at.nanos"])], [3, 2, 1, 4, 5])
        self.assertEqual(self.ids(range={"at.nanos": {"gt": "2024-01-01T00:00:00.000001Z"}}), [1])
        self.assertEqual((self.ids(match={"title": "words"}), self.ids(term={"title.keyword": "Two Words"})), ([2], [2]))
        self.assertEqual(self.conditions(), {("value.replaced", "at")})
        self.verify()

    # github.com/zombodb/zombodb/issues/197
    def test_any_json_is_stored(self):
        chance = random.Random(choose_seed())

        def tree(depth):
            kind = chance.randrange(4) if depth else 0
            if kind == 0:
                return chance.choice([None, True, "", "2024-05-01", "é\n", 1e300, 1e-7, 2**70, -1, chance.random()])
            parts = [tree(depth - 1) for _ in range(chance.randrange(4))]
            return parts if kind == 1 else {chance.choice(["", ".", "a", "a.b", "a.", " ", "_id", "_sluice_value", "="]): part for part in parts}

        texts = ['{"k": "red"}', '["red", "blue"]', '{"k": 1, "k": 2}', json.dumps({"k": "red", "long": "é" * 17_000, "n" * 33_000: 1}),
                 '{"k": {"k": 0.0001}}', "null", "7", '"text"', '{"k": 1e999}', "[" * 30 + "]" * 30, json.dumps(dict.fromkeys(range(2000), 1)),
                 *(json.dumps({n % 50: tree(4)} if n % 4 else tree(4)) for n in range(200))]
        texts.append(texts.pop(10))  # the widest comes last, so that the others find room in the mapping
        self.call("PUT", "t", {"mappings": {"properties": {"flat": {"type": "flat_object"}}}})
        self.mirror("CREATE TABLE t (id int PRIMARY KEY, doc json, docs jsonb[], flat json)")
        for first in range(0, len(texts), 4):
            values = ",".join(f"({key}, '{text}'::json)" for key, text in enumerate(texts[first:first + 4], first)).replace(r"\u00e9", "é")
            self.sql(f"INSERT INTO t SELECT *, ARRAY[column2::jsonb, NULL], column2 FROM (VALUES {values}) v")
            if first == 0:
                self.finds([0, 1, 2, 3])  # these set the types, and later rows could overtake the snapshot
        self.finds(list(range(len(texts))))
        terms = {"doc.k": "red", "doc._sluice_value": "blue", "flat.k": 2, "flat.k.k": "0.0001"}
        self.assertEqual([self.ids(term={path: value}) for path, value in terms.items()], [[0, 3], [1], [2], [4]])
        self.assertLess(json.dumps(self.call("GET", "t/_mapping")).count('"type"'), 510)
        self.verify()

    def test_json_members_have_the_type_of_their_first_value(self):
        self.mirror("""CREATE TABLE t (id int PRIMARY KEY, doc jsonb); INSERT INTO t VALUES (1, '{"box": {"size": 100}, "day": "2024-05-01"}'),
                       (2, '{"box": {"size": 9.5}, "day": "soon", "a.b/c": true}'), (3, '{"box": {"size": 20}, "day": null, "tags": []}')""")
        self.finds([1, 2, 3])
        self.assertEqual((self.ids(range={"doc.box.size": {"gt": 20}}), self.ids(term={"doc.a.b/c": True})), ([1], [2]))
        self.assertEqual([row["id"] for row in self.documents(sort=["doc.box.size"])], [2, 3, 1])
        self.assertEqual(self.call("POST", "t/_search", {"aggs": {"n": {"sum": {"field": "doc.box.size"}}}})["aggregations"]["n"]["value"], 129.5)
        self.verify()
        self.assertEqual(self.conditions(), set())
        self.sql("""INSERT INTO t VALUES (4, '{"box": 1, "day": "x"}')""")
        self.finds([4], term={"doc.day": "x"})
        self.assertEqual(self.documents()[3], {"id": 4, "doc": {"box": None, "day": "x"}, "_sluice_original_doc": '{"box":1,"day":"x"}'})
        self.assertEqual(self.conditions(), {("value.replaced", "doc")})
        self.verify()
        self.call("POST", "t/_update/4", {"doc": {"doc": {"day": "changed"}}})
        self.assertNotEqual(self.daemon.run("mirror", "verify", "capture", self.name)[0], 0)

    def test_json_misfits_survive_updates_renames_and_reloads(self):
        self.mirror("CREATE TABLE t (id int PRIMARY KEY, doc jsonb, big text); CREATE TABLE bag (LIKE t); ALTER TABLE bag REPLICA IDENTITY FULL")
        for table in "t", "bag":
            self.sql(f"""BEGIN; INSERT INTO {table} VALUES (0, '{{"n": 1}}');
                         INSERT INTO {table} SELECT k, '{{"n": "x", "": 1, "m": 1.50}}', {TOASTED} FROM generate_series(1, 5) k;
                         UPDATE {table} SET doc = NULL WHERE id = 1; UPDATE {table} SET doc = '{{"n": 2}}' WHERE id = 2;
                         DELETE FROM {table} WHERE id = 3; UPDATE {table} SET id = 6 WHERE id = 4; COMMIT""")
            self.finds([5, 6], table, exists={"field": "_sluice_original_doc"})
        self.verify()
        for table in "t", "bag":
            self.sql(f"ALTER TABLE {table} RENAME doc TO body; DELETE FROM {table} WHERE id = 5")
            self.finds([6], table, exists={"field": "_sluice_original_body"})
            self.assertEqual(self.ids(table, range={"body.n": {"gt": 1}}), [2])
        self.verify()
        self.call("DELETE", "t/_doc/6")
        self.daemon.command("connector", "snapshot", "capture", "public.t")
        self.finds([6], exists={"field": "_sluice_original_body"})
        self.verify()

    def test_an_index_with_the_topics_name_stays_in_use(self):
        self.mirror("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)", index=self.name + "-{topic}")
        self.finds([1], "public.t")
        self.start_mirror()
        self.sql("INSERT INTO t VALUES (2)")
        self.finds([1, 2], "public.t")
        self.assertEqual(list(self.call("GET", "*/_alias")), [f"{self.name}-public.t"])
        self.verify()

    def test_a_table_may_start_with_an_underscore(self):
        self.mirror("CREATE TABLE _prisma_migrations (id int PRIMARY KEY); INSERT INTO _prisma_migrations VALUES (1)", index="{plain_name}")
        self.wait(lambda: "public._prisma_migrations" in request("GET", f"{self.server.url}/t_prisma*/_alias"), "the alias")
        self.verify()

    def test_partial_updates_and_keyless_rows_keep_their_values(self):
        columns = "id int, price numeric, body bytea, tags text[], doc jsonb, at timestamp, ratio float8, big text"
        row = f"""'\\x00ff', '{{{{a,NULL}},{{"b c",d}}}}', '{{"x": 1.50, "y": 2}}', '2024-01-01 1:2:3.40', 2e23, {TOASTED}"""
        self.mirror(f"CREATE TABLE t ({columns}, PRIMARY KEY (price, body, at)); CREATE TABLE bag ({columns}); ALTER TABLE bag REPLICA IDENTITY FULL;"
                    f"INSERT INTO t VALUES (1, 10000000.50, {row}), (2, 1 / 3.0, {row}), (3, 1 / 3.0 + 1e-20, {row}), (4, 'NaN', {row});"
                    "INSERT INTO bag TABLE t")
        for table in "t", "bag":
            self.finds([1, 2, 3, 4], table)
            self.sql(f"""UPDATE {table} SET doc = NULL, ratio = 'NaN' WHERE id = 1; UPDATE {table} SET ratio = 1 WHERE id = 1;
                         UPDATE {table} SET doc = '{{"x": 3}}' WHERE id = 2; DELETE FROM {table} WHERE id = 3; UPDATE {table} SET price = 1 WHERE id = 4""")
            self.finds([1, 4], table, range={"price": {"gte": 1}})
            self.assertEqual([row["doc"] for row in self.documents(table)], [None, {"x": 3}, {"x": 1.5, "y": 2}])
        self.verify()

    # github.com/risingwavelabs/risingwave/issues/6848
    def test_a_decimal_key_is_a_number_and_cascades(self):
        self.mirror("CREATE TABLE t (id numeric PRIMARY KEY); CREATE TABLE part (id numeric PRIMARY KEY REFERENCES t ON DELETE CASCADE);"
                    "INSERT INTO t VALUES (1), (2.2), (3.3333), (10.50); INSERT INTO part TABLE t")
        self.finds([2.2, 3.3333, 10.5], "part", range={"id": {"gt": 2}})
        self.sql("DELETE FROM t WHERE id = 10.5")
        self.finds([1, 2.2, 3.3333], "part")
        self.verify()

    def test_migrations_keep_types_originals_and_the_alias(self):
        self.mirror("""CREATE TABLE t (id int PRIMARY KEY, price numeric, code text, doc text);
                       INSERT INTO t VALUES (1, 'NaN', '9', '[1]'), (2, 2.2, '100', '{"a": 1}')""")
        self.finds([1, 2])
        self.sql("ALTER TABLE t RENAME price TO cost; ALTER TABLE t ADD sizes int[] DEFAULT '{1,2}'; UPDATE t SET sizes = '{3}' WHERE id = 2")
        self.finds([2], term={"sizes": 3})
        self.assertEqual((self.ids(term={"_sluice_original_cost": "NaN"}), self.ids(range={"cost": {"lt": 10}})), ([1], [2]))
        self.verify()
        self.sql("ALTER TABLE t ALTER code TYPE numeric USING code::numeric / 3, ALTER doc TYPE jsonb USING doc::jsonb; UPDATE t SET id = id")
        self.finds([2], "public.t", term={"doc.a": 1})
        self.assertEqual((self.types()["code"], self.types()["_sluice_original_code"]), ("double", "keyword"))
        self.verify()
        self.sql('ALTER TABLE t RENAME TO "New-T"; INSERT INTO "New-T" VALUES (3)')
        self.finds([1, 2, 3], "new_t")
        [index] = self.call("GET", "*/_alias").values()
        self.assertEqual(index["aliases"].keys(), {f"{self.name}-new_t", f"{self.name}-public.new-t"})
        self.verify()

    def test_the_owners_mappings_and_templates_win(self):
        mapping = {"_meta": {"team": "search"}, "properties": {"price": {"type": "keyword"}, "doc": {"type": "object"}, "sizes": {"type": "integer"}},
                   "dynamic_templates": [{"codes": {"match": "*_code", "match_mapping_type": "string", "mapping": {"type": "keyword"}}}]}
        request("PUT", f"{self.server.url}/_index_template/{self.name}",
                json.dumps({"index_patterns": [f"{self.name}-t*"], "template": {"mappings": mapping}}))
        self.mirror("""CREATE TABLE t (id int PRIMARY KEY, price numeric, doc jsonb, sizes int[], zip_code text, cost numeric);
                       INSERT INTO t VALUES (1, 1 / 3.0, '{"n": 100}', '{1}', '2024-05-01', 1), (2, 1, '{"n": 9}', '{}', 'a', 2)""")
        self.finds([1], range={"doc.n": {"gt": 20}})
        self.assertEqual(self.types(), {"id": "long", "price": "keyword", "doc": "object", "sizes": "integer", "zip_code": "keyword", "cost": "double"})
        self.assertIn("team", str(self.call("GET", "t/_mapping")))
        self.verify()

    def test_reserved_names_are_mirrored(self):
        columns = "id int, doc jsonb, " + ", ".join(f"{name} numeric DEFAULT 1" for name in ["_id", "_doc_count", *RESERVED])
        self.mirror(f"""CREATE TABLE t ({columns}, PRIMARY KEY (_id, _index)); CREATE TABLE bag (LIKE t); ALTER TABLE bag REPLICA IDENTITY FULL;
                        INSERT INTO t (id, _id, _version) VALUES (1, 1, 'NaN'), (2, 2, 2), (3, 3, 3); INSERT INTO bag TABLE t""")
        for table in "t", "bag":
            self.finds([1, 2, 3], table)
            self.sql(f"DELETE FROM {table} WHERE id = 2; UPDATE {table} SET _id = 4 WHERE id = 3")
            self.finds([3], table, range={"_id_": {"gt": 1}})
        self.verify()
        self.sql("ALTER TABLE t RENAME _version TO version; UPDATE t SET id = id")
        self.finds([1], term={"_sluice_original_version": "NaN"})
        self.verify()

    def test_unsigned_integers_compare_and_sort(self):
        origin = origins.MysqlChanges(self.daemon, self.addCleanup)
        source, big = origin.section("source"), [9, 10, 2**64 - 3, 2**64 - 2, 2**64 - 1]
        origin.sql("CREATE TABLE t (id bigint unsigned PRIMARY KEY); CREATE TABLE bag (id bigint unsigned); INSERT INTO t VALUES "
                   + ", ".join(f"({n})" for n in big) + "; INSERT INTO bag SELECT * FROM t")
        sink = {"plugin": self.plugin, **self.settings()}
        self.daemon.deploy(origin.name, f"{EDITION_3}\nsink = {toml(sink)}\n{source}")
        self.daemon.command("reload")
        for table in "t", "bag":
            self.finds(big, table)
            origin.sql(f"DELETE FROM {table} WHERE id = {big[3]}")
            self.finds([big[4]], table, range={"id": {"gt": big[2]}})
        self.daemon.cli("mirror", "verify", f"{origin.name}_source", f"{origin.name}_sink")

    def test_an_existing_index_keeps_its_types(self):
        self.mirror("CREATE TABLE t (id int PRIMARY KEY, tags int[]); INSERT INTO t VALUES (1, '{1}')", native_types=False)
        self.finds([1])
        self.start_mirror()
        self.sql("ALTER TABLE t ADD price numeric; INSERT INTO t VALUES (2, '{2}', 9.50)")
        self.finds([1, 2])
        self.assertEqual(self.documents()[1], {"id": 2, "tags": "{2}", "price": "9.50"})


class Plain(DocumentCases, Case):
    prefix = "elasticsearch"

    def plain(self, **settings):
        return self.settings(**settings)

    def keyed(self, **settings):
        return self.settings(id="{key}", **settings)

    def stored(self):
        return self.documents("data")

    def summary(self, field):
        self.call("POST", "data/_refresh")
        found = self.call("POST", "data/_search", {"aggs": {"n": {"stats": {"field": field}}}})["aggregations"]["n"]
        return found["max"], found["sum"]

    def since(self, field, time):
        return self.ids("data", range={field: {"gte": time}})

    def accept_text(self, field, accepts):
        mapping = {"properties": {field: {"type": "long", "ignore_malformed": accepts}}}
        self.call("PUT", "data/_mapping", mapping) if accepts else self.call("PUT", "data", {"mappings": mapping})

    def test_inferred_lists_objects_and_large_integers_are_found(self):
        self.call("PUT", "data", {"mappings": {"properties": {"place": {"type": "geo_point"}}}})
        self.connect(self.keyed(mode="upsert"), EDITION_3)
        first = {"id": 1, "tags": [None, "a"], "box": {"w": 1}, "big": 2**60 + 1, "place": {"lat": 1, "lon": 2}, "empty": []}
        self.put(first, {"id": 2, "tags": "b", "box": {"w": 1.5}, "big": 2**60, "n": 1}, {"id": 2, "n": "n/a"})
        self.put({"id": 2, "n": None})
        self.deliver([described("struct<id: int64, guess: auto_int>", {"id": 3 + n, "guess": value}, str(3 + n)) for n, value in enumerate((1, 1.5))])
        self.assertEqual((self.ids("data", term={"tags": "a"}), self.ids("data", term={"big": 2**60})), ([1], [2]))
        self.assertEqual((self.summary("box.w"), self.summary("guess")), ((1.5, 2.5), (1.5, 2.5)))
        self.assertEqual((self.stored()[0], self.stored()[1]["_sluice_original_n"]), (first, None))

    def test_reserved_names_are_stored(self):
        names = ["_id", "", ".a", "_id.x", *RESERVED]
        self.connect(self.settings(), "edition = 2")
        self.rows("struct<id: int64, _id: decimal, _doc_count: int64>", {"id": 1, "_id": "1.5", "_doc_count": -1})
        self.put({"id": 2, "_type": 2, "_doc_count": 2} | dict.fromkeys(names, 2), {"id": 3, "_id": 1, "_id_": 1})
        self.assertEqual(self.stored(), [{"id": 1, "_id_": 1.5, "_doc_count_": -1},
                                         {"id": 2, "_type": 2, "_doc_count": 2} | {name.replace(".", "_") + "_": 2 for name in names}])
        self.assertEqual(self.dead_lettered(), 1)

    def test_a_retried_merge_stays_a_dead_letter(self):
        self.accept_text("n", False)
        self.connect(self.keyed(mode="upsert"))
        self.put({"id": 1, "n": "old"}, {"id": 1, "n": 1})
        self.accept_text("n", True)
        self.daemon.command("dlq", "retry", self.name)
        self.wait_for_error("would overwrite newer fields")
        self.assertEqual(self.stored(), [{"id": 1, "n": 1}])

    def test_topics_that_no_alias_tells_apart_share_no_index(self):
        self.send_to(self.settings(), "Orders", "orders", "other")
        self.wait_for_error("would share the index")
        self.finds([1], "other")
        self.assertEqual(list(self.call("GET", "*/_alias")), [f"{self.name}-other"])

    def test_an_upsert_removes_an_original_and_a_later_description_changes_no_type(self):
        self.connect(self.settings(mode="upsert", id="{key}"), "edition = 2")
        self.rows("struct<id: int64, n: decimal, box: struct<w: decimal(5,2)>>", {"id": 1, "n": "NaN", "box": {"w": "9.50"}}, {"id": 1, "n": "9.5"})
        self.rows("struct<id: int64, n: string, box: struct<w: decimal(5,2), note: string>, labels: map<string>>",
                  {"id": 2, "n": "many", "box": {"w": "100", "note": "2024-05-01"}, "labels": {"a.": "b"}}, {"id": 3, "n": "007", "box": {"note": "a"}})
        self.assertEqual([(row.get("n"), row.get("_sluice_original_n")) for row in self.documents("data")], [(9.5, None), (None, "many"), (7, "007")])
        self.assertEqual((self.ids("data", range={"box.w": {"gt": 20}}), self.conditions()), ([2], {("value.replaced", "n"), ("value.replaced", "labels")}))

    def test_only_an_index_without_documents_becomes_typed(self):
        self.call("PUT", "data/_doc/old", {"id": 0})
        self.connect(self.settings(), "edition = 2")
        self.rows("struct<id: int64, n: decimal>", {"id": 1, "n": "9.5"})
        self.assertEqual(self.types("data")["n"], "text")
        self.call("DELETE", "data")
        self.rows("struct<id: int64, n: decimal>", {"id": 2, "n": "9.5"})
        self.assertEqual(self.types("data")["n"], "double")

    def test_the_topics_name_is_an_alias(self):
        self.daemon.command("topic", "create", "test/Web-Logs")
        self.daemon.command("produce", "test/Web-Logs", stdin=json.dumps(self.record({"id": 1})))
        self.daemon.define(self.name, self.plugin, self.settings(), "edition = 2", 'topic = "Web-Logs"')
        self.finds([1], "web-logs")
        self.assertEqual(list(self.call("GET", "*/_alias")), [f"{self.name}-web_logs"])

    def send(self, *topics, **settings):
        self.send_to(self.settings(**settings), *topics)

    def test_topics_with_one_plain_name_share_no_index(self):
        self.call("PUT", "app-logs")
        for topics in ("a-b", "c-d", "c_d", "e_f", "app-logs"), ("a.b", "e-f"):
            self.send(*topics)
            for topic in topics:
                self.finds([1], topic, term={"topic.keyword": topic})
        self.assertEqual(self.call("GET", "*/_alias").keys(), {f"{self.name}-{name}" for name in ("a_b", "a.b", "c-d", "c_d", "e-f", "e_f", "app-logs")})
        self.send("a_b")
        self.wait_for_error("would share the index")
        self.assertEqual(self.ids("a_b"), [1])

    def test_a_data_stream_has_the_topics_name(self):
        request("PUT", f"{self.server.url}/_index_template/{self.name}", json.dumps({"index_patterns": [f"{self.name}-logs-*-*"], "data_stream": {}}))
        self.send("logs-app-default", mode="data_stream")
        self.finds([1], "logs-app-default")

    def test_a_stored_event_does_not_get_the_types_of_its_columns(self):
        self.connect(self.settings(), "edition = 2")
        event = {"id": 1, "op": "c", "source": {"connector": "postgresql"}, "after": {"op": 1, "source": "2024-05-01"}}
        self.rows("struct<op: int64, source: date>", event)
        self.assertEqual((self.documents("data"), self.conditions()), ([event], set()))

    def test_a_column_that_outgrows_its_field_is_a_warning(self):
        self.connect(self.settings(), "edition = 2")
        self.rows("struct<id: int64, n: int64>", {"id": 1, "n": 9})
        self.rows("struct<id: int64, n: double>", {"id": 2, "n": 9.5})
        self.wait_for_error("maps the field to the new type")
        self.assertEqual([found["severity"] for found in self.status()["conditions"]], ["warning"])

    def test_json_members_leave_room_in_a_small_mapping(self):
        self.call("PUT", "data", {"settings": {"index.mapping.total_fields.limit": 20}})
        self.connect(self.settings(mode="upsert", id="{key}"), "edition = 2")
        docs = [{"n": 9}, {"n": 100}, {"n": "x"}, dict.fromkeys("abcdefghijklmopqrstuvwxyz", 1), {"n": -2**60 - 1}]
        self.rows("struct<id: int64, box: struct<doc: json>>", {"id": 2, "box": {"doc": {"n": 50}}},
                  *({"id": key, "box": {"doc": doc}} for key, doc in enumerate(docs)))
        self.assertEqual(self.ids("data", range={"box.doc.n": {"gt": 20}}), [1])
        self.assertEqual([json.loads(row["_sluice_original_box"])["doc"] for row in self.documents("data")[2:]], docs[2:])


class Hosted(Case):
    def front(self, intercept):
        """Returns the URL of a proxy. It forwards a request unless `intercept(handler, body)` returns a status and a document."""
        port = self.server.port

        class Handler(QuietHandler):
            def forward(self):
                body = self.rfile.read(int(self.headers["Content-Length"] or 0))
                if own := intercept(self, body):
                    status, answer = own[0], json.dumps(own[1]).encode()
                else:
                    with closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
                        connection.request(self.command, self.path, body, {name: text for name, text in self.headers.items() if name.startswith("Content")})
                        response = connection.getresponse()
                        status, answer = response.status, response.read()
                self.send_response(status)
                self.send_header("Content-Length", len(answer))
                self.end_headers()
                self.wfile.write(answer)

            do_GET = do_POST = do_PUT = do_DELETE = forward

        proxy = QuietServer(Handler)
        self.addCleanup(proxy.stop)
        return proxy.url.removesuffix("/records")

    def test_botocore_computes_the_same_signatures(self):
        signer, refused = SigV4Auth(Credentials("id", "secret", "session"), "es", "eu-north-1"), []

        def check(seen, body):
            parts = dict(part.strip(",").split("=") for part in seen.headers["Authorization"].split()[1:])
            path, _, query = seen.path.partition("?")
            copy = AWSRequest(seen.command, url + path, {name: seen.headers[name] for name in parts["SignedHeaders"].split(";")}, body,
                              dict(urllib.parse.parse_qsl(query)))
            copy.context["timestamp"] = seen.headers["X-Amz-Date"]
            signature = signer.signature(signer.string_to_sign(copy, signer.canonical_request(copy)), copy)
            if (parts["Signature"], seen.headers["X-Amz-Security-Token"]) == (signature, "session"):
                return None
            refused.append(seen.path)
            return 403, {"message": "The request signature we calculated does not match the signature you provided."}

        url, root = self.front(check), self.daemon.root
        self.daemon.write("keys", json.dumps({"Version": 1, "AccessKeyId": "id", "SecretAccessKey": "secret", "SessionToken": "session"}))
        self.daemon.write("aws", f"[default]\nregion = eu-north-1\ncredential_process = cat {root}/keys")
        self.enterContext(mock.patch.dict(os.environ, AWS_CONFIG_FILE=f"{root}/aws", AWS_ENDPOINT_URL_STS=url, AWS_EC2_METADATA_SERVICE_ENDPOINT=url))
        self.daemon.stop()
        self.daemon.start()
        self.mirror("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)", url=url, sigv4=True, compression="gzip", index=self.name + "-é+")
        self.finds([1], "%C3%A9%2B")
        self.verify()
        self.assertEqual(refused, [])
        self.start_mirror(url=url, sigv4=True, aws={"region": "eu-west-1"})
        self.wait_for_error("AWS rejected the signature")

    def test_elastic_serverless_is_named_when_a_table_is_renamed(self):
        url = self.front(lambda seen, _: seen.path == "/" and (200, {"version": {"build_flavor": "serverless"}}))
        self.mirror("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)", url=url)
        self.finds([1])
        self.sql("ALTER TABLE t RENAME TO u; INSERT INTO u VALUES (2)")
        self.wait_for_error("Elastic Cloud Serverless")
        self.call("DELETE", "t")
        self.daemon.command("connector", "snapshot", "capture", "public.u")
        self.finds([1, 2], "public.u")

    def test_a_mapping_that_is_forbidden_loses_no_record(self):
        url = self.front(lambda seen, _: seen.path.endswith("/_mapping") and (403, {"error": "security_exception"}))
        self.connect(self.settings(url=url), "edition = 2")
        self.daemon.produce([self.record({"id": 2}) | {"headers": [{"name": "sluice.schema", "value": "struct<id: int64>"}]}])
        self.wait_for_error("native_types = false")
        self.connect(self.settings(url=url, native_types=False), "edition = 2")
        self.finds([2], "data")
        self.connect(self.settings(url=url), "edition = 2")
        self.daemon.produce([self.record({"id": 3}) | {"headers": [{"name": "sluice.schema", "value": "struct<id: int64>"}]}])
        self.finds([2, 3], "data")
        self.assertEqual(self.conditions(), set())

    def test_a_user_who_may_only_write_is_not_held(self):
        self.call("PUT", "data/_doc/old", {"id": 0})
        url = self.front(lambda seen, _: seen.path != "/" and "/_bulk" not in seen.path and (403, {"error": "security_exception"}))
        self.connect(self.settings(url=url), "edition = 2")
        self.rows("struct<id: int64>", {"id": 1})
        self.assertEqual((self.ids("data"), self.conditions()), ([0, 1], {("elasticsearch.unmapped", f"{self.name}-data")}))

    def test_a_mirror_needs_no_mapping_of_an_index_with_documents(self):
        self.call("PUT", "t/_doc/1", {"id": 1})
        url = self.front(lambda seen, _: seen.path.endswith("/_mapping") and (403, {"error": "security_exception"}))
        self.mirror("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2)", url=url, follow_migrations=False)
        self.finds([1, 2])


if __name__ == "__main__":
    isolate_from_aws()
    main()
