# SPDX-License-Identifier: Apache-2.0
"""elasticsearch_source against OpenSearch or Elasticsearch."""
import json

from tests.servers import polling_source
from tests.servers.mirror_conformance.servers import shared
from tests.servers.opensearch.servers import Server
from tests.support.catalogue import PASSWORD, ndjson
from tests.support.catalogue_http import request
from tests.support.command_line import main
from tests.support.waiting import wait_for


class Source(polling_source.PollingCase):
    plugin = "elasticsearch_source"

    @classmethod
    def setUpClass(cls):
        cls.server = shared(Server)

    def setUp(self):
        super().setUp()
        self.settings = {"url": f"elasticsearch://sluice:{PASSWORD}@127.0.0.1:{self.server.proxy.port}", "index": self.name + "*"}
        self.addCleanup(self.delete_indexes)

    def delete_indexes(self):
        for index in self.call("GET", "*?expand_wildcards=all"):
            request("DELETE", f"{self.server.url}/{index}")

    def call(self, method, path, body=""):
        return json.loads(request(method, f"{self.server.url}/{self.name}{path}", body if isinstance(body, str) else json.dumps(body)))

    def write(self, ids, suffix="", key=str, **fields):
        lines = ndjson(line for n in ids for line in ({"index": {"_id": key(n)}}, {"id": n, **fields}))
        self.assertFalse(self.call("POST", f"{suffix}/_bulk", lines)["errors"])

    def test_loses_nothing_through_kills(self):
        def stored():
            self.call("POST", "/_refresh")
            return [hit["_source"]["id"] for hit in self.call("GET", "/_search?size=10000&allow_partial_search_results=false")["hits"]["hits"]]

        self.call("PUT", "", {"settings": {"number_of_shards": 3}})
        self.check_kills(lambda ids, chance: self.write(ids, key=lambda _: str(chance.randrange(5000))), stored)

    def test_reads_tied_backdated_unrefreshed_and_updated_documents_once(self):
        self.call("PUT", "", {"settings": {"number_of_shards": 2, "refresh_interval": -1, "max_result_window": 10}})
        self.write(range(50), at="2026-01-01")
        self.drain(page_size=10)
        self.write([50], at="2001-01-01")
        self.call("POST", "/_update/3", {"doc": {"id": 51}})
        self.call("PUT", "-unmapped")
        self.write([52], "-new", at={"another": "mapping"})
        self.drain(page_size=10)
        self.assertEqual(self.ids(), list(range(53)))

    def test_keeps_numbers_exact_and_names_the_document(self):
        fields = '"id":9007199254740993,"price":0.12345678901234567890,"huge":123456789012345678901234567890'
        self.call("PUT", "", {"mappings": {"enabled": False}})
        self.call("PUT", "/_doc/a%22b", "{" + fields + "}")
        self.drain(output="ndjson")
        self.assertEqual(self.lines(), ["{" + fields + rf',"elasticsearch_id":"a\"b","elasticsearch_index":"{self.name}"}}'])

    def test_applies_the_query_and_the_filter_of_an_alias(self):
        self.write(range(9))
        self.call("PUT", f"/_alias/{self.name}-some", {"filter": {"range": {"id": {"gte": 3}}}})
        self.drain(index=f"{self.name}-some", query='{"range": {"id": {"lt": 5}}}')
        self.assertEqual(self.ids(), [3, 4])

    def test_continues_in_a_reopened_index_and_starts_over_in_a_recreated_one(self):
        self.write([0, 1])
        self.drain()
        self.call("POST", "/_close")
        self.assertIn("no open index matches", self.daemon.output("run", "--until-drained"))
        self.call("POST", "/_open?wait_for_active_shards=1")
        self.drain()
        self.call("DELETE", "")
        self.write([2])
        self.drain()
        self.assertEqual(self.ids(), [0, 1, 2])

    def test_loses_nothing_of_an_index_that_is_closed_during_rounds(self):
        self.write(range(30))
        self.deploy(page_size=3, max_requests_per_second=4)
        self.daemon.start()
        for other in 30, 31:
            count = len(self.lines())
            wait_for(lambda count=count: len(self.lines()) > count, "a page")
            self.call("POST", "/_close")
            self.write([other], "-other")
            wait_for(lambda other=other: other in self.ids(), "the next round")
            self.call("POST", "/_open")
        wait_for(lambda: self.ids() == list(range(32)), "the rest")

    # github.com/logstash-plugins/logstash-input-elasticsearch/issues/40
    def test_a_closed_index_in_a_list_does_not_stop_the_others(self):
        self.write([0])
        self.write([1], "-other")
        self.call("POST", "/_close")
        self.drain(index=f"{self.name},{self.name}-other")
        self.assertEqual(self.ids(), [1])

    if Server.product == "opensearch":  # the minimal Elasticsearch has no data streams
        def test_follows_a_data_stream_through_a_rollover(self):
            request("PUT", f"{self.server.url}/_index_template/{self.name}", json.dumps({"index_patterns": [self.name], "data_stream": {}}))
            self.addCleanup(request, "DELETE", f"{self.server.url}/_data_stream/{self.name}")
            for n, index in enumerate((self.name + "*", self.name)):
                self.call("POST", "/_doc", {"id": n, "@timestamp": 1})
                self.call("POST", "/_rollover")
                self.drain(index=index)
                self.assertEqual(self.ids(), list(range(n + 1)))

    def test_reads_a_shrunk_index_whose_documents_share_sequence_numbers(self):
        self.call("PUT", "", {"settings": {"number_of_shards": 3, "number_of_replicas": 0}})
        self.write(range(40))
        self.call("PUT", "/_settings", {"index.blocks.write": True})
        self.call("POST", f"/_shrink/{self.name}-small?wait_for_active_shards=1")
        self.drain(index=f"{self.name}-small", page_size=5)
        self.assertEqual(self.ids(), list(range(40)))

    def test_unreadable_documents_become_dead_letters(self):
        self.call("PUT", "", {"mappings": {"enabled": False}})
        self.call("PUT", "-bare", {"mappings": {"_source": {"enabled": False}}})
        self.write([0, 1, 2], text="x" * 30_000)
        self.write([90], text="x" * 70_000)
        self.call("PUT", "/_doc/91", '{"id": 91 /* a comment */}')
        self.write([3])
        self.write([92], "-bare")
        self.deploy(max_response_size="64KiB", isolation="process")
        self.daemon.start()
        for text in ("record.rejected", "max_response_size", "not JSON", "disables _source"):
            self.expect_dead_letter(text)
        wait_for(lambda: self.ids() == [0, 1, 2, 3], "the readable documents")

    def test_reports_a_missing_index_and_an_unavailable_shard(self):
        self.deploy(index=self.name)
        self.daemon.start()
        self.expect_error("no such index")
        self.call("PUT", "?wait_for_active_shards=0", {"settings": {"number_of_shards": 2, "routing.allocation.total_shards_per_node": 1}})
        self.expect_error("is unavailable")
        self.call("PUT", "/_settings", {"routing.allocation.total_shards_per_node": 2})
        self.write(range(9))
        wait_for(lambda: self.ids() == list(range(9)), "the documents")


if __name__ == "__main__":
    main()
