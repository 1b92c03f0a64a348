# SPDX-License-Identifier: Apache-2.0
"""elasticsearch_sink against OpenSearch or Elasticsearch."""
import json

from tests.servers.mirror_source import check_migrations, check_mirror
from tests.servers.opensearch.servers import Server
from tests.servers.tracked_mirror import UNCHANGED, TrackedMirrorTests, debezium, event, reload
from tests.support import catalogue
from tests.support.catalogue import WRONG_PASSWORD, ndjson, run, timed
from tests.support.catalogue_http import Nginx, login, request
from tests.support.postgres_server import Postgres


class Sink(TrackedMirrorTests, catalogue.SinkCase):
    plugin, bulk_client, bench_rows = "elasticsearch_sink", "`curl` to `_bulk`, 5,000 documents each", 200_000
    server: Server
    duplicates = False
    poison = {"payload": '{"id": "not a number"}'}

    def create(self):
        index = {"settings": {"max_result_window": 10_000_000}, "mappings": {"properties": {"id": {"type": "long"}, "text": {"type": "text"}}}}
        request("PUT", f"{self.server.url}/{self.name}", json.dumps(index))
        return {"url": self.server.url, "index": self.name}

    def read(self, limit=10_000_000):
        request("POST", f"{self.server.url}/{self.name}/_refresh")
        found = request("GET", f"{self.server.url}/{self.name}/_search?size={limit}&filter_path=hits.total,hits.hits._source")
        return [hit["_source"] for hit in json.loads(found)["hits"].get("hits", [])]

    def wrong_credentials(self, settings):
        return settings | login(f"http://127.0.0.1:{self.server.proxy.port}") | {"password": WRONG_PASSWORD}

    def with_tls(self, settings, ca):
        return settings | self.server.proxy.tls_settings(ca)

    def bulk(self, rows):
        arguments = []
        for first in range(0, len(rows), 5000):
            body = self.server.directory / f"bulk-{first}"
            body.write_text(ndjson(line for row in rows[first:first + 5000] for line in ({"index": {"_id": str(row["id"])}}, row)))
            arguments += ["--next", "-sSf", "--noproxy", "*", "-H", "Content-Type: application/x-ndjson", "--data-binary", f"@{body}",
                          f"{self.server.url}/{self.name}/_bulk?filter_path=errors"]
        return timed(lambda: self.assertNotIn("true", run("curl", *arguments[1:])))

    def create_mirror(self):
        request("DELETE", f"{self.server.url}/{self.name}?ignore_unavailable=true")
        request("PUT", f"{self.server.url}/{self.name}", json.dumps({"mappings": {"properties": {"n": {"type": "long"}}}}))
        return {"url": self.server.url, "index": self.name, "mode": "cdc", "apply_truncates": True}

    def mirrored(self):
        return {row["id"]: (row["n"], row["big"]) for row in self.read(100)}

    def create_mirror_of_two_tables(self):
        return self.create_mirror() | {"index": self.name + "-{field.source.table}"}

    def test_mirrors_postgres(self):
        def documents(table):
            index = f"{self.name}-public.{table}"
            url = f"{self.server.url}/{index}"
            if not json.loads(request("GET", f"{url}?ignore_unavailable=true")):
                return []
            # A search fails while the shard of a new index is starting.
            request("GET", f"{self.server.url}/_cluster/health/{index}?wait_for_active_shards=1&timeout=110s")
            try:
                request("POST", f"{url}/_refresh?ignore_unavailable=true")
                return [hit["_source"] for hit in json.loads(request("GET", f"{url}/_search?size=100&ignore_unavailable=true"))["hits"]["hits"]]
            except RuntimeError as error:
                if "all shards failed" not in str(error):
                    raise
                return documents(table)  # a reload has replaced the index since the wait

        index = {"aliases": {f"{self.name}-search": {}}, "mappings": {"properties": {"big": {"type": "text", "analyzer": "simple"}}}}
        request("PUT", f"{self.server.url}/{self.name}-public.items", json.dumps(index))
        settings = {"url": self.server.url, "index": self.name + "-{topic}", "apply_truncates": True, "follow_migrations": True}
        postgres = check_mirror(self, settings, lambda table, columns: [[row.get(name) for name in columns] for row in documents(table)])
        check_migrations(self, postgres, documents)
        [found] = json.loads(request("GET", f"{self.server.url}/{self.name}-search")).values()
        self.assertEqual(found["mappings"]["properties"]["big"]["analyzer"], "simple")

    def test_mirror_reloads_an_alias_page_by_page_and_keeps_its_documents(self):
        settings = self.create_mirror()
        request("PUT", f"{self.server.url}/{self.name}/_alias/{self.name}-alias")
        self.connect(settings | {"index": f"{self.name}-alias", "checkpoint_index": f"{self.name}-state"})
        self.deliver([event(key, "c", key, n=0, big="old") for key in range(1, 1200)])
        rows = {key: (1, "new") for key in range(100, 1300)}
        *loading, end = reload(2000, rows)
        self.deliver(loading)
        self.assertEqual({row["big"] for row in self.read(2000)}, {"old"})
        self.deliver([end])
        self.assertEqual(({row["id"]: (row["n"], row["big"]) for row in self.read(2000)}, self.conditions()), (rows, {}))
        [state] = json.loads(request("GET", f"{self.server.url}/{self.name}-state*/_mapping")).values()
        self.assertEqual(state["mappings"]["properties"], {"mirror": {"type": "object", "enabled": False}})

    def check_reload_with_a_restart(self):
        first, second, *rest = reload(5, {2: (2, "b"), 3: (3, "c")})
        self.deliver([event(1, "c", 1, n=1, big="a"), first, second])
        self.restart_daemon()
        self.deliver([json.loads(json.dumps(record).replace("[25, -1, 0]", r'[25, -1, 0], \"added\": [23, -1, 0]')) for record in rest])
        self.assertEqual((self.mirrored(), self.conditions()), ({2: (2, "b"), 3: (3, "c")}, {}))

    def test_mirror_reloads_across_a_restart_and_a_new_column(self):
        self.connect(self.create_mirror() | {"follow_migrations": True})
        self.check_reload_with_a_restart()

    def test_mirror_reloads_in_place_if_it_may_not_create_an_index(self):
        (self.server.directory / "restricted").mkdir()
        proxy = Nginx(self.server.directory / "restricted")
        self.addCleanup(proxy.stop)
        proxy.tls, proxy.locations = self.server.tls, self.server.proxy.locations + " location ~ ^/[^/]*-reload- { return 403; }"
        proxy.prepare()
        proxy.start()
        self.connect(self.create_mirror() | login(f"http://127.0.0.1:{proxy.port}"))
        self.check_reload_with_a_restart()

    def test_mirror_keeps_its_documents_while_the_index_of_a_reload_is_refused(self):
        template = {"index_patterns": [f"{self.name}-state-*"], "data_stream": {}}  # makes the server refuse the index with status 400
        request("PUT", f"{self.server.url}/_index_template/{self.name}", json.dumps(template))
        self.connect(self.create_mirror() | {"checkpoint_index": f"{self.name}-state"})
        self.deliver([event(1, "c", 1, n=1, big="a"), *reload(5, {2: (2, "b")})])
        self.wait_for_conditions("mirror.held")
        self.assertEqual(self.mirrored(), {1: (1, "a")})
        request("DELETE", f"{self.server.url}/_index_template/{self.name}")
        self.wait(lambda: self.mirrored() == {2: (2, "b")}, "the reload")
        self.wait_for_conditions()

    def test_mirror_replaces_outdated_mappings_and_keeps_the_owners(self):
        settings = self.create_mirror() | {"follow_migrations": True}
        request("PUT", f"{self.server.url}/{self.name}/_mapping", json.dumps({"properties": {"day": {"type": "date", "format": "yyyy"}}}))
        postgres = self.enterContext(Postgres())
        postgres.sql("postgres", "CREATE TABLE items (id int PRIMARY KEY, n int, price int, day text); INSERT INTO items VALUES (1, 1, 9, '2024')")
        self.daemon.define("capture", "postgres_cdc_source", {"connection": postgres.uri("postgres"), "tables": ["items"]})
        self.daemon.define(self.name, self.plugin, settings, topics='topic_pattern = "public.*"')
        self.wait(lambda: self.read(9), "the snapshot")

        def mapping(field):
            [index] = json.loads(request("GET", f"{self.server.url}/{self.name}/_mapping")).values()
            return index["mappings"]["properties"][field]["type"]

        def check(field):
            self.wait(lambda: mapping(field) == "double", f"the new mapping of {field}")  # a search fails if its index is replaced meanwhile
            self.assertEqual((self.read(9)[0][field], mapping("day")), (9.99, "date"))
            self.wait_for_conditions()

        postgres.sql("postgres", "ALTER TABLE items DROP price; UPDATE items SET n = 2")
        self.wait(lambda: self.read(9)[0]["n"] == 2, "the update")
        postgres.sql("postgres", "ALTER TABLE items ADD price float8; UPDATE items SET price = 9.99")
        self.wait_for_conditions("mirror.held", "mirror.incomplete")
        self.daemon.command("connector", "snapshot", "capture", "public.items")
        check("price")
        self.restart_daemon()
        postgres.sql("postgres", "ALTER TABLE items DROP CONSTRAINT items_pkey, ADD PRIMARY KEY (id, day), ALTER n TYPE float8 USING 9.99")
        check("n")

    def test_mirror_replaces_an_object_in_a_partial_update(self):
        self.connect(self.create_mirror())
        self.deliver([event(1, "c", 1, n=1, big="a", doc={"x": 1, "y": 2}), event(2, "u", 1, n=2, big=UNCHANGED, doc={"x": 3})])
        self.assertEqual(self.read(100), [{"id": 1, "n": 2, "big": "a", "doc": {"x": 3}}])

    def test_mirror_works_without_its_checkpoint_index(self):
        request("PUT", f"{self.server.url}/{self.name}-state", json.dumps({"settings": {"index.blocks.write": True}}))
        self.connect(self.create_mirror() | {"checkpoint_index": f"{self.name}-state"})
        first = event(1, "c", 1, n=1, big="a")
        self.deliver([first, event(2, "u", 1, n=2, big="a"), first])
        self.assertEqual((self.mirrored(), self.conditions().keys()), ({1: (2, "a")}, {"elasticsearch.untracked"}))
        self.deliver([event(3, "c", 2, n="x", big="held in memory")])
        self.assertEqual(self.conditions().keys(), {"elasticsearch.untracked", "mirror.held", "mirror.incomplete"})
        request("PUT", f"{self.server.url}/{self.name}-state/_settings", json.dumps({"index.blocks.write": None}))
        self.deliver([event(4, "c", 3, n=3, big="c")])
        self.restart_daemon()
        self.wait_for_conditions("mirror.held")
        request("PUT", f"{self.server.url}/{self.name}/_mapping", json.dumps({"properties": {"n": {"type": "long", "ignore_malformed": True}}}))
        self.wait_for_conditions()
        self.assertEqual(self.mirrored().keys(), {1, 2, 3})

    def test_mirror_holds_a_table_while_its_index_is_blocked(self):
        request("PUT", f"{self.server.url}/{self.name}-data", json.dumps({"settings": {"index.blocks.write": True}}))
        self.connect(self.create_mirror() | {"index": self.name + "-{topic}"}, 'failure.transient = { policy = 2, then = "dead_letter" }')
        self.deliver([event(1, "c", 1, n=1, big="a"), event(2, "c", 2, n=2, big="b")])
        self.assertIn("blocked", self.conditions()["mirror.held"]["text"])
        request("PUT", f"{self.server.url}/{self.name}-data/_settings", json.dumps({"index.blocks.write": None}))
        self.wait_for_conditions()
        request("POST", f"{self.server.url}/{self.name}-data/_refresh")
        self.assertEqual((json.loads(request("GET", f"{self.server.url}/{self.name}-data/_count"))["count"], self.dead_lettered()), (2, 0))

    def deliver_debezium(self, events):
        self.deliver(list(map(debezium, events)))

    def test_mirror_keeps_newer_documents_when_a_dead_letter_is_retried(self):
        self.connect(self.create_mirror())
        self.deliver_debezium([event(1, "c", 1, n="x", big="truncated"), event(2, "t"), event(3, "c", 2, n="x", big="old"),
                               event(4, "u", 2, n=1, big="new"), event(5, "c", 3, n="x", big="deleted"), event(6, "c", 4, n="x", big="old"),
                               event(7, "c", 5, n="x", big="first"), event(8, "u", 5, n="x", big="last")])
        self.restart_daemon()
        self.deliver_debezium([event(9, "d", 3), event(10, "u", 4, n=1, big="new")])
        request("PUT", f"{self.server.url}/{self.name}/_mapping", json.dumps({"properties": {"n": {"type": "long", "ignore_malformed": True}}}))
        self.daemon.command("dlq", "retry", self.name)
        self.wait(lambda: self.mirrored().get(5) == ("x", "last"), "the retried events")
        self.assertEqual(self.mirrored(), {2: (1, "new"), 4: (1, "new"), 5: ("x", "last")})

    def test_mirror_retries_no_dead_letter_from_before_an_acknowledgement(self):
        self.connect(self.create_mirror())
        self.deliver_debezium([event(1, "c", 1, n="x", big="before")])
        self.acknowledge("mirror.incomplete")
        request("PUT", f"{self.server.url}/{self.name}/_mapping", json.dumps({"properties": {"n": {"type": "long", "ignore_malformed": True}}}))
        self.daemon.command("dlq", "retry", self.name)
        self.wait_for_error("could replace a later change")
        self.assertEqual((self.mirrored(), self.conditions()), ({}, {}))

    def test_moves_to_another_node_and_back(self):
        proxy = self.server.proxy
        (self.server.directory / "second").mkdir()
        second = Nginx(self.server.directory / "second")
        self.addCleanup(second.stop)
        second.locations = proxy.locations
        second.prepare()
        self.connect(self.create() | login(f"http://127.0.0.1:{second.port}") | {"failover_urls": [f"http://127.0.0.1:{proxy.port}/"]})
        rows = [{"id": n, "text": "a"} for n in range(2)]
        self.deliver([self.record(rows[0])])
        second.start()
        proxy.stop()
        self.addCleanup(proxy.start)
        self.deliver([self.record(rows[1])])
        self.expect(rows)
        self.assertEqual(self.status()["retries"], 0)

    def test_an_unwritable_index_obeys_the_retry_limit(self):
        url = f"{self.server.url}/{self.name}"
        for name, block in (("frozen", "write"), ("full", "read_only_allow_delete")):
            request("PUT", f"{url}-{name}", json.dumps({"settings": {f"index.blocks.{block}": True}}))
        request("PUT", f"{url}-closed")
        request("POST", f"{url}-closed/_close")
        self.connect({"url": self.server.url, "index": self.name + "-{field.app}", "mode": "insert", "compression": "gzip"},
                     'failure.transient = { policy = 2, then = "dead_letter" }')
        self.deliver([{"payload": json.dumps({"app": app})} for bad in ("frozen", "full", "closed") for app in (bad, "good")])
        request("POST", f"{url}-good/_refresh")
        self.assertEqual((json.loads(request("GET", f"{url}-good/_count"))["count"], self.dead_lettered()), (3, 3))
        for name, text in (("frozen", "index.blocks.write"), ("closed", "is closed")):
            self.assertIn(text, self.doctor({"url": self.server.url, "index": f"{self.name}-{name}"}))

    def test_an_added_timestamp_fits_a_strict_date_mapping(self):
        mapping = {"properties": {"@timestamp": {"type": "date", "format": "strict_date_optional_time"}}}
        request("PUT", f"{self.server.url}/_index_template/{self.name}",
                json.dumps({"index_patterns": [self.name], "data_stream": {}, "template": {"mappings": mapping}}))
        self.connect({"url": self.server.url, "index": self.name, "mode": "data_stream"})
        self.deliver([{"payload": "{}", "origin_timestamp_us": 1700000000123456}])
        self.assertEqual(self.read(100), [{"@timestamp": "2023-11-14T22:13:20.123Z"}])
        self.assertIn("is a data stream", self.doctor({"url": self.server.url, "index": self.name}))

    def test_plugin(self):
        self.gtest("http_connectors_test", "--gtest_filter=*Elasticsearch*")
