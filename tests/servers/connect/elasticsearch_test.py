# SPDX-License-Identifier: Apache-2.0
"""Configurations of the Elasticsearch and OpenSearch sinks on Sluice and a real OpenSearch. The expectations follow the originals' source."""
import json
import shutil
import tempfile
import time
import unittest
from pathlib import Path

from tests.servers.connect.rig import JSON, STRING, Sluice
from tests.servers.opensearch.adapter import Server
from tests.support.catalogue_http import login, request
from tests.support.command_line import BUILD, main
from tests.support.waiting import wait_for

CONFLUENT = "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector"
AIVEN = "io.aiven.kafka.connect.opensearch.OpensearchSinkConnector"
DATA = "org.apache.kafka.connect.data."
TRANSFORMS = "org.apache.kafka.connect.transforms."
WORKER = {"key.converter": STRING, "value.converter": JSON, "value.converter.schemas.enable": "false"}
ORDER = {"type": "struct", "fields": [
    {"field": "id", "type": "int32"}, {"field": "name", "type": "string", "optional": True},
    {"field": "stock", "type": "int16", "optional": True, "default": 5},
    {"field": "price", "type": "bytes", "name": DATA + "Decimal", "parameters": {"scale": "2"}},
    {"field": "at", "type": "int64", "name": DATA + "Timestamp"},
    {"field": "sizes", "type": "array", "items": {"type": "map", "keys": {"type": "int8"}, "values": {"type": "boolean"}}}]}
TYPED_ORDER = json.dumps({"schema": ORDER, "payload": {"id": 7, "name": None, "price": "BOI=", "at": 1704067199123, "sizes": [[[1, True]]]}}).encode()


class SearchSinks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = Server(Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-opensearch-"))))
        cls.server.prepare()
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()

    def setUp(self):
        self.stack = self.enterContext(Sluice(BUILD, WORKER))

    def start(self, connector_class, topics, settings):
        self.stack.post("search", {"connector.class": connector_class, "connection.url": self.server.url, "schema.ignore": "true",
                                   **({"topics": topics} if topics else {}), **settings})

    def expect(self, index, expected):
        # A search fails while the shard of a new index is starting.
        request("GET", f"{self.server.url}/_cluster/health/{index}?wait_for_active_shards=1&timeout=110s")
        found = {}

        def is_complete():
            request("POST", f"{self.server.url}/{index}/_refresh?ignore_unavailable=true")
            hits = json.loads(request("GET", f"{self.server.url}/{index}/_search?size=100&ignore_unavailable=true"))["hits"]["hits"]
            found.clear()
            found.update({hit["_id"]: hit["_source"] for hit in hits})
            return found == expected

        try:
            wait_for(is_complete, f"the documents of {index}", interval=0.3)
        except AssertionError:
            self.assertEqual(found, expected, self.stack.log()[-3000:])

    def failure(self):
        return json.dumps(wait_for(lambda: (status := self.stack.status("search"))["state"] == "error" and status, "the sink to fail"))

    def test_ignored_keys_give_ids_of_topic_partition_and_offset(self):
        self.stack.produce("Shop.Clicks", [(b"k", b'{"n":1}'), (b"k", None), (b"k", b'{"n":"text"}'), (None, b'{"n":4}')])
        self.stack.produce("views", [(None, b'{"n":5}')])
        self.start(AIVEN, "Shop.Clicks, views", {"key.ignore": "true", "behavior.on.malformed.documents": "warn"})
        self.expect("shop.clicks", {"Shop.Clicks+0+0": {"n": 1}, "Shop.Clicks+0+3": {"n": 4}})
        self.expect("views", {"views+0+0": {"n": 5}})

    def test_keys_upsert_and_delete(self):
        self.stack.produce("items", [(b"a", b'{"n":1}'), (b"b", b'{"n":2}'), (b"a", b'{"m":3}'), (b"b", None), (None, None), (b"c", b'{"n":4}'),
                                     (b"c", b"null"), (b"z", b"{}")])
        self.start(AIVEN, "items", {"index.write.method": "upsert", "behavior.on.null.values": "delete"})
        self.expect("items", {"a": {"n": 1, "m": 3}, "z": {}})

    def test_a_schema_gives_the_mapping_and_routers_the_index(self):
        self.start(AIVEN, None, {
            "topics.regex": r"db\..*", "schema.ignore": "false", "value.converter": JSON, "transforms": "key,id,route",
            "transforms.key.type": TRANSFORMS + "ValueToKey", "transforms.key.fields": "id",
            "transforms.id.type": TRANSFORMS + "ExtractField$Key", "transforms.id.field": "id",
            "transforms.route.type": TRANSFORMS + "RegexRouter", "transforms.route.regex": r"db\.(.*)", "transforms.route.replacement": "Typed-$1"})
        self.stack.produce("db.orders", [(None, TYPED_ORDER)])
        self.expect("typed-orders", {"7": {"id": 7, "name": None, "stock": 5, "price": 12.5, "at": 1704067199123, "sizes": [[{"key": 1, "value": True}]]}})
        self.assertEqual(json.loads(request("GET", f"{self.server.url}/typed-orders/_mapping"))["typed-orders"]["mappings"]["properties"], {
            "id": {"type": "integer"}, "name": {"type": "text", "fields": {"keyword": {"type": "keyword", "ignore_above": 256}}},
            "stock": {"type": "short", "null_value": 5}, "price": {"type": "double"}, "at": {"type": "date"},
            "sizes": {"properties": {"key": {"type": "byte"}, "value": {"type": "boolean"}}}})

    def test_a_daily_index_gets_its_mapping_after_a_leading_tombstone(self):
        self.stack.produce("daily", [(b"a", None), (b"b", TYPED_ORDER), (b"c", TYPED_ORDER), (b"b", None)])
        self.start(CONFLUENT, "daily", {
            "schema.ignore": "false", "value.converter": JSON, "behavior.on.null.values": "delete", "transforms": "id,day",
            "transforms.id.type": TRANSFORMS + "ReplaceField$Value", "transforms.id.include": "id",
            "transforms.day.type": TRANSFORMS + "TimestampRouter", "transforms.day.topic.format": "${topic}-${timestamp}",
            "transforms.day.timestamp.format": "yyyy.MM.dd"})
        index = time.strftime("daily-%Y.%m.%d", time.gmtime(self.stack.read("daily")[2].timestamp / 1000))
        self.expect(index, {"c": {"id": 7}})
        self.assertIn('"integer"', request("GET", f"{self.server.url}/{index}/_mapping"))

    def test_a_value_without_a_schema_needs_an_existing_mapping(self):
        request("PUT", f"{self.server.url}/mapped", json.dumps({"mappings": {"properties": {"n": {"type": "keyword"}}}}))
        self.stack.produce("mapped", [(b"a", b'{"n":1}')])
        self.start(CONFLUENT, "mapped,unmapped", {"schema.ignore": "false"})
        self.expect("mapped", {"a": {"n": 1}})
        self.stack.produce("unmapped", [(b"a", b'{"n":1}')])
        self.assertIn("schema.ignore", self.failure())

    def test_a_null_value_stops_confluents_class_by_default(self):
        self.stack.produce("strict", [(b"a", b'{"n":1}'), (b"a", b'{"m":2}'), (b"a", None)])
        self.start(CONFLUENT, "strict", {})
        self.assertIn("behavior.on.null.values", self.failure())
        self.expect("strict", {"a": {"m": 2}})

    def test_an_invalid_key_is_dead_lettered_if_invalid_messages_are_dropped(self):
        self.stack.produce("keys", [(b'{"id":1}', b"{}"), (None, b"{}"), (b"1.5", b"{}"), (b'"a b"', b"{}"), (b"12", b"{}")])
        self.start(CONFLUENT, "keys", {"key.converter": JSON, "key.converter.schemas.enable": "false", "drop.invalid.message": "true"})
        self.expect("keys", {"a b": {}, "12": {}})
        wait_for(lambda: len(self.stack.daemon.run_json("dlq", "list", self.stack.keys["search"])["dead_letters"]) == 3, "three dead letters")

    def test_logs_in_over_mutual_tls(self):
        tls, account = self.server.tls, login("")
        self.stack.produce("secure", [(b"a", b"{}")])
        self.start(CONFLUENT, "secure", {
            "connection.url": f"https://127.0.0.1:{self.server.proxy.tls_port}", "connection.username": account["username"],
            "connection.password": account["password"], "elastic.security.protocol": "SSL", "connection.compression": "true",
            "elastic.https.ssl.truststore.type": "PEM", "elastic.https.ssl.truststore.location": shutil.copy(tls.ca, self.stack.files),
            "elastic.https.ssl.keystore.type": "PEM", "elastic.https.ssl.keystore.location": shutil.copy(tls.client_cert_and_key, self.stack.files)})
        self.expect("secure", {"a": {}})


if __name__ == "__main__":
    main()
