# SPDX-License-Identifier: Apache-2.0
"""The rows of elasticsearch_source in PostgreSQL and in another index, checked with the destination's own queries."""
import itertools
import json
import os
import signal
from collections.abc import Callable
from typing import Any

from tests.integration.copy.copy_case import SHOP, CopyCase
from tests.servers.mirror_conformance.servers import shared
from tests.servers.opensearch.servers import Server
from tests.support.catalogue import PASSWORD, ndjson
from tests.support.catalogue_http import request
from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import wait_for

Json = dict[str, Any]
FIELDS = {"zip": {"type": "keyword"}, "city": {"type": "keyword"}, "at": {"type": "date"}, "day": {"type": "date", "format": "dd.MM.yyyy"},
          "seen": {"type": "date", "format": "epoch_second"}, "price": {"type": "long"}, "paid": {"type": "boolean"}, "tags": {"type": "keyword"},
          "place": {"type": "geo_point"}, "blob": {"type": "binary"}, "exact": {"type": "date_nanos"},
          "user": {"properties": {"name": {"type": "keyword"}}}, "lines": {"type": "nested", "properties": {"sku": {"type": "keyword"}, "count": {"type": "integer"}}}}
DOCUMENTS: dict[str, Json] = {
    "a": {"zip": 10115, "city": "Oslo", "at": 1700000000123, "day": "25.03.2026", "seen": 1700000000, "price": 10, "paid": "true", "tags": "x",
          "place": "52.5,13.4", "blob": "AAE=", "lines": [{"sku": "A-1"}]},
    'b"/ü': {"zip": "01067", "city": None, "at": "2026-01-02T03:04:05.678901+01:00", "price": 19.99, "paid": False, "tags": ["x", "y"],
             "place": {"lat": 1, "lon": 2}, "exact": "2026-01-02T03:04:05.678901Z", "lines": [{"sku": "B-1", "count": 2}]}}


class Case(CopyCase):
    """The source reads the index `name`, and each other index starts with that name."""

    def setUp(self) -> None:
        super().setUp()
        self.server, self.name = shared(Server), "t" + os.urandom(6).hex()
        self.daemon = self.enterContext(Daemon(BUILD))
        self.addCleanup(lambda: [request("DELETE", f"{self.server.url}/{index}") for index in self.call("GET", "*?expand_wildcards=all")])
        self.table = job_section("sink", "postgres_sink", table="docs", url=SHOP)
        self.index = job_section("sink", "elasticsearch_sink", url=self.server.url, index=f"{self.name}-copy")

    def call(self, method: str, path: str, body: Json | str = "") -> Any:
        return json.loads(request(method, f"{self.server.url}/{self.name}{path}", body if isinstance(body, str) else json.dumps(body)))

    def put(self, documents: dict[str, Json], suffix: str = "", **options: str) -> None:
        lines = ndjson(line for key, document in documents.items() for line in ({"index": {"_id": key, **options}}, document))
        self.assertFalse(self.call("POST", f"{suffix}/_bulk?refresh=true", lines)["errors"])

    def found(self, query: Json | None = None, parameters: str = "") -> dict[str, Json]:
        """The copy's documents by their IDs."""
        self.call("POST", "-copy/_refresh")
        hits = self.call("POST", f"-copy/_search?size=100{parameters}", {"query": query or {"match_all": {}}})["hits"]["hits"]
        return {hit["_id"]: hit["_source"] for hit in hits}

    def drain(self, sink: str, edition: int = 4, code: int = 0, **settings: object) -> str:
        """Returns the log. With --strict, the exit code 0 shows that there was no warning."""
        source = job_section("source", "elasticsearch_source", **{"url": self.server.url, "index": self.name} | settings)
        self.daemon.deploy("job", f"edition = {edition}\n{source}{sink}")
        result, out, err = self.daemon.run("run", "--until-drained", "--strict", environment=self.env)
        self.assertEqual(result, code, out + err)
        return out + err

    def relay(self, change: Callable[[str, str], str]) -> str:
        """Returns the URL of a proxy that passes each path and response through `change`."""
        url = self.server.url

        class Relay(QuietHandler):
            def do_GET(self) -> None:
                body = self.read_body().decode() if "Content-Length" in self.headers else ""
                self.reply(200, change(self.path, request(self.command, url + self.path, body)))

            do_POST = do_GET

        relay = QuietServer(Relay)
        self.addCleanup(relay.stop)
        return f"http://127.0.0.1:{relay.server.server_port}"


class Tables(Case):
    def test_columns_have_the_types_of_the_mapping(self) -> None:
        self.call("PUT", "", {"mappings": {"properties": FIELDS}})
        self.put(DOCUMENTS)
        self.drain(self.table)
        self.assertEqual(self.sql("SELECT _id FROM docs WHERE zip = '01067' AND at = '2026-01-02 02:04:05.678901Z' AND exact = at + '1h'"), 'b"/ü')
        self.assertEqual(self.sql("SELECT zip, encode(blob, 'hex') FROM docs WHERE at = '2023-11-14 22:13:20.123Z' AND day = '2026-03-25 00:00Z' "
                                  "AND seen = '2023-11-14 22:13:20Z' AND paid AND lines @> '[{\"sku\": \"A-1\"}]'"), "10115|0001")
        self.assertEqual(self.sql("SELECT sum(price), count(*) FILTER (WHERE tags ? 'x') FROM docs"), "29.99|2")

    def test_an_update_replaces_the_whole_row(self) -> None:
        self.call("PUT", "", {"mappings": {"dynamic": False, "properties": FIELDS}})
        self.put({"a": {"city": "Oslo", "price": 10, "unmapped": "x"}, "b": {"city": "Rome", "price": 1}})
        self.drain(self.table)
        self.assertEqual(self.sql("SELECT unmapped FROM docs WHERE _id = 'a'"), "x")
        self.put({"a": {"price": 19.99}})
        self.drain(self.table)
        self.assertEqual(self.sql("SELECT _id, city, price, unmapped FROM docs ORDER BY 1").split(), ["a||19.99|", "b|Rome|1|"])

    def test_a_malformed_date_does_not_stop_the_source(self) -> None:
        self.call("PUT", "", {"mappings": {"properties": {"at": {"type": "date", "ignore_malformed": True}}}})
        self.put({"a": {"at": "soon"}, "b": {"at": "2026"}})
        self.assertIn("value.replaced", self.drain(self.table, code=1))
        self.assertEqual(self.sql("SELECT _id, at = '2026-01-01 00:00Z', _sluice_original_at FROM docs ORDER BY 1").split(), ["a||soon", "b|t|"])

    def test_dates_keep_their_fractions(self) -> None:
        unused = {f"unused{number}": {"type": "date"} for number in range(100)}
        self.call("PUT", "", {"mappings": {"properties": FIELDS | unused | {"bare": {"type": "date", "doc_values": False}}}})
        self.put({"a": {"seen": 1700000000.5, "at": "2026-01-02T03:04:05.678901", "bare": 60000, "unused99": 120000}})
        self.drain(self.table)
        self.assertEqual(self.sql("SELECT seen = '2023-11-14 22:13:20.5Z', at = '2026-01-02 03:04:05.678901Z', "
                                  "bare = '1970-01-01 00:01Z', unused99 = '1970-01-01 00:02Z' FROM docs"), "t|t|t|t")

    def test_a_date_is_not_replaced_by_one_that_is_copied_to_its_field(self) -> None:
        self.call("PUT", "", {"mappings": {"properties": {"start": {"type": "date", "copy_to": "stop"}, "stop": {"type": "date"}}}})
        self.put({"a": {"start": "2001-01-01", "stop": "2002-01-01"}})
        self.drain(self.table)
        self.assertEqual(self.sql("SELECT stop > start + '360 days' FROM docs"), "t")

    def test_a_date_that_another_index_maps_as_text_is_read(self) -> None:
        self.put({"a": {"at": "2026/01/02"}}, "-1")
        self.put({"b": {"at": "soon"}}, "-2")
        self.drain(self.table, index=self.name + "-*")
        self.assertEqual(self.sql("SELECT left(at, 10) FROM docs ORDER BY _id").split(), ["2026-01-02", "soon"])

    def test_an_id_with_two_routings_is_reported(self) -> None:
        self.call("PUT", "", {"settings": {"number_of_shards": 4}})
        for routing in "abcdef":
            self.put({"x": {"n": 1}}, routing=routing)
        self.assertIn("has the ID x with several routings", self.drain(self.table, code=1))

    def test_indexes_with_different_mappings_share_their_columns(self) -> None:
        self.put({"a": {"zip": 10115, "old": True}}, "-1")
        self.put({"b": {"zip": "01067"}}, "-2")
        self.drain(self.table, index=self.name + "-*")
        self.assertEqual(self.sql("SELECT zip, old FROM docs ORDER BY _id").split(), ["10115|t", "01067|"])

    def test_an_id_in_two_indexes_is_reported(self) -> None:
        for number in 1, 2:
            self.put({"a": {"n": number}}, f"-{number}")
        self.assertIn("both have the ID a", self.drain(self.table, code=1, index=self.name + "-*"))

    def test_the_index_can_be_part_of_the_key(self) -> None:
        for number in 1, 2:
            self.put({"a": {"n": number}}, f"-{number}")
        self.drain(self.table, index=self.name + "-*", index_in_key=True)
        self.assertEqual(self.sql("SELECT count(DISTINCT _index), sum(n) FROM docs"), "2|3")

    def test_edition_3_appends_an_update_and_warns(self) -> None:
        for number in 1, 2:
            self.put({"a": {"n": number}})
        self.drain(self.table, edition=3)
        self.put({"b": {"n": 3}})
        self.drain(self.table, edition=3)
        self.put({"a": {"n": 4}})
        self.assertIn("elasticsearch.updated", self.drain(self.table, edition=3, code=1))
        self.assertEqual(self.sql("SELECT elasticsearch_id, n FROM docs ORDER BY n").split(), ["a|2", "b|3", "a|4"])
        self.put({"a": {"n": 5}})
        self.drain(self.table, edition=3, rows=False)

    def test_edition_3_does_not_warn_of_a_new_document_with_two_versions(self) -> None:
        self.put({"a": {"n": 1}})
        self.drain(self.table, edition=3)
        for number in 2, 3:
            self.put({"b": {"n": number}})
        self.drain(self.table, edition=3)
        self.call("DELETE", "/_doc/a")
        self.put({"b": {"n": 4}})
        self.assertIn("elasticsearch.updated", self.drain(self.table, edition=3, code=1))

    def test_edition_3_reports_a_keyword_that_became_a_number(self) -> None:
        self.call("PUT", "", {"mappings": {"properties": FIELDS}})
        self.put({"a": {"zip": 10115}, "b": {"zip": "01067"}})
        self.assertIn("value.rounded: some values do not fit column docs.zip", self.drain(self.table, edition=3))
        self.assertEqual(self.sql("SELECT _sluice_original_zip FROM docs WHERE elasticsearch_id = 'b'"), "01067")

    def test_fields_outside_the_source_are_reported(self) -> None:
        self.call("PUT", "", {"mappings": {"_source": {"excludes": ["city"]}, "properties": FIELDS}})
        self.put({"a": {"city": "Oslo", "price": 1}})
        self.drain(self.table.replace("docs", "docs3"), edition=3)
        sink = self.table.replace("docs", "docs4")
        self.assertIn('_source.excludes = ["city"]', self.drain(sink, code=1))
        self.drain(sink, check_keys=False)


class Indexes(Case):
    def test_a_copy_has_the_same_documents_and_answers(self) -> None:
        self.call("PUT", "", {"mappings": {"dynamic": False, "properties": FIELDS}})
        documents = DOCUMENTS | {"c": {"unmapped": 1}, "d": {"unmapped": [{"x": 1}, "y"], "user.name": "Ann"}}
        self.put(documents)
        self.drain(self.index)
        self.assertEqual(self.found(), documents)
        for query in ({"term": {"city": "Oslo"}}, {"range": {"seen": {"gte": "2023-01-01", "format": "date"}}}, {"term": {"zip": "10115"}},
                      {"geo_distance": {"distance": "1km", "place": "52.5,13.4"}}, {"nested": {"path": "lines", "query": {"term": {"lines.sku": "A-1"}}}}):
            self.assertEqual(list(self.found(query)), ["a"], query)
        self.assertEqual(self.found({"term": {"zip": "1067"}}), {})
        self.assertEqual(list(self.found({"term": {"user.name": "Ann"}})), ["d"])
        self.assertEqual(self.call("GET", "-copy/_mapping")[f"{self.name}-copy"]["mappings"]["properties"]["lines"], FIELDS["lines"])
        self.put({"a": {"city": "Bern"}})
        self.drain(self.index)
        self.assertEqual(self.found(), documents | {"a": {"city": "Bern"}})

    def test_unmapped_members_of_an_object_may_have_any_type(self) -> None:
        self.call("PUT", "", {"mappings": {"dynamic": False, "properties": FIELDS | {"extra": {"type": "object"}}}})
        documents = {str(number): {"user": {"note": value}, "extra": {"note": value}} for number, value in enumerate(("x", {"y": 1}))}
        self.put(documents)
        self.drain(self.index)
        self.assertEqual(self.found(), documents)

    def test_the_weight_of_a_summary_is_kept(self) -> None:
        self.put({"a": {"n": 1, "_doc_count": 3}})
        self.drain(self.index)
        self.assertEqual(self.found(), {"a": {"n": 1, "_doc_count": 3}})

    def test_a_strict_index_with_required_routing_accepts_the_documents(self) -> None:
        for suffix in "", "-copy":
            self.call("PUT", suffix, {"settings": {"number_of_shards": 4}, "mappings": {"dynamic": "strict", "_routing": {"required": True}, "properties": FIELDS}})
        documents = DOCUMENTS | {str(number): {"price": number} for number in range(10)}
        self.put(documents, routing="ann")
        self.drain(self.index)
        self.assertEqual(self.found(parameters="&routing=ann"), documents)

    def test_a_job_with_a_table_too_keeps_ids_and_routing(self) -> None:
        self.call("PUT", "-copy", {"settings": {"number_of_shards": 4}})
        self.put({str(number): {"n": number, "city": "Oslo"} for number in range(10)}, routing="ann")
        sinks = self.index.replace("[sink]", "[sinks.index]") + self.table.replace("[sink]", "[sinks.table]")
        self.drain(sinks)
        self.put({"0": {"n": 0}}, routing="ann")
        self.drain(sinks)
        self.assertEqual(self.found(parameters="&routing=ann"), {str(n): {"n": n, "city": "Oslo" if n else None} for n in range(10)})
        self.assertEqual(self.sql("SELECT count(*), count(city), min(_routing) FROM docs"), "10|9|ann")

    def test_a_field_that_a_transform_writes_does_not_get_its_old_mapping(self) -> None:
        self.put({"a": {"phone": 12345}})
        self.drain(self.index + '[[transforms]]\ntype = "add_fields"\nfields = { phone = "hidden" }\n')
        self.assertEqual(self.found(), {"a": {"phone": "hidden"}})

    def test_a_mapping_that_needs_the_sources_settings_is_reported(self) -> None:
        self.call("PUT", "", {"settings": {"analysis": {"analyzer": {"own": {"tokenizer": "standard"}}}},
                              "mappings": {"properties": {"note": {"type": "text", "analyzer": "own"}}}})
        self.put({"a": {"note": "x"}})
        self.assertIn("elasticsearch.mapping_not_copied", self.drain(self.index, code=1))
        self.assertEqual(self.found(), {"a": {"note": "x"}})

    def test_indexes_that_map_a_field_differently_are_reported(self) -> None:
        self.put({"a": {"order": {"price": 1}}}, "-in1")
        self.put({"b": {"order": {"price": 1.5}}}, "-in2")
        self.assertIn("the source's indexes map price as", self.drain(self.index, code=1, index=self.name + "-in*"))

    def test_edition_3_does_not_warn_of_an_update_that_replaces_its_document(self) -> None:
        for n in 1, 2:
            self.put({"a": {"n": n}})
            self.drain(self.index + 'id = "{key}"\n', edition=3)
        self.assertEqual({key: document["n"] for key, document in self.found().items()}, {"a": 2})

    def test_edition_3_warns_that_it_drops_the_routing(self) -> None:
        self.put({"a": {"n": 1}}, routing="ann")
        self.assertIn("elasticsearch.no_routing", self.drain(self.index, edition=3, code=1))


class Times(Case):
    def load(self, lines: str, sink: str = "", edition: int = 4) -> None:
        self.daemon.write("app.log", lines)
        steps = '[{ type = "timestamp", field = "at", target = "$timestamp", on_error = "pass" }]'
        self.daemon.deploy("job", f'edition = {edition}\ntransforms = {steps}\n{job_section("source", "file_source", paths=["../app.log"])}{self.index}{sink}')
        self.assertEqual(self.daemon.spawn("--until-drained").wait(120), 0, self.daemon.log_tail())

    def test_every_document_is_found_by_its_time(self) -> None:
        self.load('{"n": 1, "at": "2026-03-01T09:00:01.5Z"}\n{"n": 2, "@timestamp": "2026-03-02T00:00:00Z"}\n{"n": 3}\n{}\nstarted\n')
        self.assertEqual(sorted(document["n"] for document in self.found({"range": {"@timestamp": {"lt": "2026-03-03"}}}).values()), [1, 2])
        self.assertEqual(len(self.found({"range": {"@timestamp": {"gt": "now-1h"}}})), 3)
        self.assertEqual([document["n"] for document in self.found({"term": {"@timestamp": "2026-03-01T09:00:01.500Z"}}).values()], [1])

    def test_a_whole_payload_gets_the_time_too(self) -> None:
        self.load('{"at": "2026-03-01T09:00:01Z"}\n', 'payload_field = "line"\n')
        self.assertEqual(len(self.found({"range": {"@timestamp": {"lt": "2026-03-03"}}})), 1)

    def test_edition_3_adds_no_time(self) -> None:
        self.load('{"at": "2026-03-01T09:00:01Z"}\n', edition=3)
        self.assertEqual(list(self.found().values()), [{"at": "2026-03-01T09:00:01Z"}])

    def test_a_copied_document_goes_to_the_index_of_its_day(self) -> None:
        self.put({"a": {"@timestamp": "2026-03-01T09:00:01Z"}})
        self.drain(self.index.replace("-copy", "-copy-{date}"))
        self.assertEqual(self.call("GET", "-copy-2026-03-01/_doc/a")["_source"], {"@timestamp": "2026-03-01T09:00:01Z"})


class Logs(Case):
    def load(self, documents: list[Json], index: str = "-copy", edition: int = 4, file: str = "app.log") -> None:
        self.daemon.write(file, ndjson(documents))
        source = job_section("source", "file_source", paths=[f"../{file}"])
        self.daemon.deploy(file.partition(".")[0], f'edition = {edition}\n{source}{self.index.replace("-copy", index)}')
        self.assertEqual(self.daemon.spawn("--until-drained", "--strict").wait(120), 0, self.daemon.log_tail())

    def test_a_row_goes_to_the_index_of_its_own_time(self) -> None:
        times = ["2026-03-01T09:00:01Z", "2026-03-02T00:30:00+01:00", "2026-03-02T00:30:00+0100", "2026-03-01T23:59:59.5", "2026-03-01", 1772355601000]
        self.call("PUT", "-2026-03-01", {"mappings": {"properties": {"@timestamp": {"type": "date"}}}})
        self.load([{"@timestamp": time} for time in times], "-{date}", file="rows.jsonl")
        self.call("POST", "-2026-03-01/_refresh")
        self.assertEqual(self.call("GET", "-2026-03-01/_count")["count"], len(times))

    def test_nested_strings_are_found_by_word_and_by_keyword(self) -> None:
        wide = {f"m{n}": "x" for n in range(240)}
        self.load([{"error": {"message": "Connection refused"}}, {"error": {"message": "Gone", "causes": [{"text": "No route"}]}, "wide": wide}])
        for query in ({"match": {"error.message": "refused"}}, {"term": {"error.message.keyword": "Connection refused"}},
                      {"match": {"error.causes.text": "route"}}, {"term": {"wide.m239.keyword": "x"}}):
            self.assertEqual(len(self.found(query)), 1, query)

    def test_an_object_of_edition_3_keeps_its_keywords(self) -> None:
        self.load([{"error": {"message": "Connection refused"}}], edition=3, file="older.log")
        self.load([{"error": {"message": "Connection refused", "cause": "No route"}}])
        self.assertEqual([len(self.found({"term": term})) for term in ({"error.message": "Connection refused"}, {"error.cause": "No route"})], [2, 1])


class OneOff(Case):
    def after_each_page(self, action: Callable[[], object]) -> str:
        def change(_: str, text: str) -> str:
            if '"_source"' in text:
                action()
            return text

        return self.relay(change)

    def test_a_document_that_is_updated_before_every_search_arrives(self) -> None:
        def change(path: str, text: str) -> str:
            if "/_search" in path or "/_stats" in path:
                self.put({"29": {"n": 29}})
            return text

        self.put({str(number): {"n": number} for number in range(30)})
        self.drain(self.table, url=self.relay(change), page_size=10)
        self.assertEqual(self.sql("SELECT count(*), count(DISTINCT n) FROM docs"), "30|30")

    def test_documents_that_are_added_meanwhile_arrive_once(self) -> None:
        numbers = itertools.count()

        def add() -> None:
            self.put({str(number): {"n": number} for number in itertools.islice(numbers, 3)})

        add()
        self.drain(self.table, edition=3, url=self.after_each_page(add), page_size=10)
        self.drain(self.table, edition=3)
        total = next(numbers)
        self.assertEqual(self.sql("SELECT count(*), count(DISTINCT n) FROM docs"), f"{total}|{total}")

    def test_a_writer_that_outruns_the_source_is_reported(self) -> None:
        numbers = itertools.count()

        def add() -> None:
            self.put({str(number): {"n": number} for number in itertools.islice(numbers, 2)})

        add()
        self.assertIn("written faster than it is read", self.drain(self.table, code=1, url=self.after_each_page(add), page_size=2))

    def test_an_index_that_is_closed_during_the_read_is_reported(self) -> None:
        self.put({str(number): {"n": number} for number in range(30)})
        url = self.after_each_page(lambda: self.call("POST", "/_close"))
        self.assertIn("was closed, deleted or restored", self.drain(self.table, code=1, url=url, page_size=10))

    def test_shards_without_matches_do_not_end_the_read(self) -> None:
        for number in range(5):
            self.put({str(number): {"n": number}}, f"-{number}")
        for number in 0, 4:
            self.put({"x": {"n": 9}}, f"-{number}")
            self.drain(self.table, index=self.name + "-*", query='{"term": {"n": 2}}', poll_interval="1h")
            self.assertEqual(self.sql("SELECT _id FROM docs"), "2")

    def test_a_pattern_without_matches_is_reported(self) -> None:
        self.assertIn(f"no open index matches {self.name}*", self.drain(self.table, code=1, index=self.name + "*"))

    def test_an_index_without_sequence_numbers_is_refused(self) -> None:
        """Neither server has the setting of Elasticsearch 9.4, so the proxy adds it."""
        def change(path: str, text: str) -> str:
            if "index.disable_sequence_numbers" not in path or "include_defaults=true" not in path:
                return text
            return json.dumps({name: index | {"defaults": {"index": {"disable_sequence_numbers": "true"}}} for name, index in json.loads(text).items()})

        self.put({"a": {"n": 1}})
        self.assertIn(f"the index {self.name} has no sequence numbers", self.drain(self.table, code=1, url=self.relay(change)))


class Copy(Case):
    def setUp(self) -> None:
        super().setUp()
        self.address = f"elasticsearch://sluice:{PASSWORD}@127.0.0.1:{self.server.proxy.port}"
        self.source = f"{self.address}/{self.name}"
        self.call("PUT", "", {"mappings": {"properties": {"zip": {"type": "keyword"}}}})
        self.put({"a": {"zip": 10115}, "b": {"zip": "01067"}})

    def test_into_a_table(self) -> None:
        self.assertIn("Nothing was copied", self.finish(self.start(self.source, SHOP, "--dry-run"))[0])
        self.assertEqual(self.copy(self.source, SHOP)["tables"], {self.name: 2})
        self.assertIn("already has rows", self.refusal(self.source, SHOP))
        self.put({"a": {"zip": "x"}})
        self.copy(self.source, SHOP, "--append")
        self.assertEqual(self.sql(f"SELECT _id, zip FROM {self.name} ORDER BY 1").split(), ["a|x", "b|01067"])
        self.call("DELETE", "/_doc/a")
        self.copy(self.source + "*", SHOP, "--replace")
        self.assertEqual(self.sql(f"SELECT _id, zip FROM {self.name}"), "b|01067")
        self.assertEqual(self.work_directories(), [])

    def test_into_an_index(self) -> None:
        self.copy(self.source, self.address, "--table", f"{self.name}-copy")
        self.assertEqual(self.found(), {"a": {"zip": 10115}, "b": {"zip": "01067"}})

    def test_into_files(self) -> None:
        self.assertIn("may appear twice", self.finish(self.start(self.source, "out.csv"))[0])
        self.assertEqual((self.root / "out.csv").read_text().split(), ["_id,zip", "a,10115", "b,01067"])
        self.assertEqual(self.copy(self.source, "lake/", "--format", "jsonl")["rows"], 2)
        self.copy(f"lake/{self.name}", SHOP, "--table", "docs")
        self.assertEqual(self.sql("SELECT _id FROM docs WHERE zip = '01067'"), "b")

    def test_follows_updates_and_resumes(self) -> None:
        def zips() -> list[str]:
            return self.sql("SELECT zip FROM docs ORDER BY _id").split() if self.sql("SELECT to_regclass('docs')") else []

        for codes in "12", "34":
            process = self.start(self.source, SHOP, "--table", "docs", "--follow", "--source-option", "poll_interval=100ms")
            for code in codes:
                self.put({"a": {"zip": code}})
                wait_for(lambda code=code, process=process: process.poll() is not None or zips() == [code, "01067"], "the rows")
            process.send_signal(signal.SIGTERM)
            self.finish(process)

    def test_a_saved_job_has_no_password(self) -> None:
        saved = self.copy(self.source, SHOP, "--save", "job")
        self.assertEqual(saved["variables"], ["SLUICE_SOURCE_PASSWORD"])
        self.assertNotIn(PASSWORD, "".join((self.root / name).read_text() for name in saved["files"]))

    def test_wrong_arguments_are_refused(self) -> None:
        self.assertIn("needs the setting `index`; add it to the URL", self.refusal(self.address, SHOP, "--table", "docs", code=2))
        self.assertIn("with --table", self.refusal(self.source + ",other", SHOP, code=2))
        self.assertIn("with --table", self.refusal(self.source + "?x=1", SHOP, code=2))
        self.assertIn("applies only to a copy of files", self.refusal(self.source, SHOP, "--upsert", code=2))
        self.assertIn("no such index", self.refusal(self.source + "x", SHOP))
        self.assertIn("no open index matches", self.refusal(self.source + "x*", SHOP))


if __name__ == "__main__":
    main()
