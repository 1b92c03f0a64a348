# SPDX-License-Identifier: Apache-2.0
"""Connectors that select, route and name topics by their Kafka names."""
import json
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import toml
from tests.support.daemon import Daemon
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import wait_for

PLAIN_JSON = {"type": "JsonConverter", "schemas.enable": False}
STRIP_STREAM = {"type": "RegexRouter", "regex": r"\w+\.(.*)", "replacement": "$1"}


def definition(**settings):
    return "".join(f"{key} = {toml(value)}\n" for key, value in settings.items())


class KafkaNames(unittest.TestCase):
    def setUp(self):
        received = self.received = []
        rejected = self.rejected = set()

        class Handler(QuietHandler):
            def do_POST(self):
                body, name = self.read_body(), self.path.removeprefix("/records/")
                if name not in rejected:
                    received.append((name, json.loads(body)))
                self.answer(400 if name in rejected else 200)

            def do_HEAD(self):
                self.answer(200)

        server = QuietServer(Handler)
        self.addCleanup(server.stop)
        self.url = server.url
        self.daemon = self.enterContext(Daemon(BUILD))

    def sink(self, streams, **more):
        settings = {"key": "out", "type": "sink", "plugin": "http_sink", "streams": streams, "plugin_config": {"url": self.url + "/{kafka_topic}"}}
        self.daemon.write("connectors.d/out.toml", definition(**settings | more))

    def produce(self, topic, *values, headers=()):
        self.daemon.run("topic", "create", topic)
        self.daemon.command("produce", topic, stdin="".join(json.dumps({"payload": json.dumps(v), "headers": headers}) + "\n" for v in values))

    def requests(self, count):
        wait_for(lambda: len(self.received) >= count, f"{count} requests")
        return sorted(self.received, key=str)

    def test_a_regex_matches_whole_names_in_all_streams_and_later_topics(self):
        self.sink([{"kafka_topic_regex": ".*orders"}])
        self.daemon.start()
        self.assertEqual(wait_for(lambda: self.daemon.status("out")["conditions"], "a condition")[0]["text"], ".*orders matches no topic")
        for topic in "shop/orders.v2", "dlq/dlq.orders", "a.b/orders", "shop/orders":
            self.produce(topic, topic)
        self.assertEqual(self.requests(1), [("shop.orders", "shop/orders")])
        self.produce("kafka/orders", 2)
        self.assertEqual(self.requests(2), [("orders", 2), ("shop.orders", "shop/orders")])
        for topic in "dlq/secrets.orders", "kafka/_orders", "dlq/orders":
            self.produce(topic, 3)
        self.assertEqual(self.requests(4)[:2], [("_orders", 3), ("dlq.orders", 3)])
        self.assertEqual({part["topic"] for part in self.daemon.status("out")["partitions"]}, {"shop/orders", "kafka/orders", "kafka/_orders", "dlq/orders"})

    def test_a_router_renames_and_a_dead_letter_keeps_its_topic_and_offset(self):
        insert = {"type": "InsertField$Value", "topic.field": "t", "partition.field": "p", "offset.field": "o"}
        self.sink([{"kafka_topic": name} for name in ("shop.orders", "crm.orders", "crm.people", "plain")], input_format=PLAIN_JSON,
                  transforms=[insert, STRIP_STREAM])
        self.rejected.add("people")
        self.daemon.start()
        for topic in "shop/orders", "crm/orders", "kafka/plain":
            self.produce(topic, {})
        self.produce("crm/people", {}, {})
        self.assertEqual([(name, value["t"]) for name, value in self.requests(3)], [("orders", "crm.orders"), ("orders", "shop.orders"), ("plain", "plain")])
        wait_for(lambda: len(self.daemon.run_json("dlq", "list", "out")["dead_letters"]) == 2, "two dead letters")
        self.assertIn("crm/people", self.daemon.cli("dlq", "list", "out"))
        self.rejected.clear()
        self.daemon.command("dlq", "retry", "out")
        self.assertEqual([value for name, value in self.requests(5) if name == "people"], [{"t": "crm.people", "p": 0, "o": n} for n in (0, 1)])

    def test_offsets_are_right_in_a_batch_that_threads_share(self):
        self.daemon.start()
        self.produce("shop/orders", *({"n": n, "text": "x" * 200} for n in range(5000)))
        self.sink([{"kafka_topic": "shop.orders"}], input_format=PLAIN_JSON, transforms=[{"type": "InsertField$Value", "offset.field": "o"}],
                  plugin_config={"url": self.url + "/all", "format": "json_array", "payload_only": True})
        self.daemon.command("reload")
        wait_for(lambda: self.daemon.delivered("out") == 5000, "all records")
        self.assertEqual([(row["n"], row["o"]) for _, rows in self.received for row in rows], [(n, n) for n in range(5000)])

    def test_a_producer_cannot_route_with_the_header(self):
        self.sink([{"kafka_topic": "shop.orders"}])
        self.daemon.start()
        self.produce("shop/orders", 1, headers=[{"name": "sluice.kafka_topic", "value": "payroll"}])
        self.assertEqual(self.requests(1), [("shop.orders", 1)])

    def test_a_source_routes_from_the_stream_of_each_entry(self):
        root = self.daemon.root
        self.sink([{"kafka_topic_regex": r".*\.copy"}], plugin="null_sink", plugin_config={})
        self.daemon.write("routes", "a\n")
        self.daemon.write("connectors.d/in.toml", definition(
            key="in", type="source", plugin=f"{BUILD}/tests/integration/pipeline/lists_source.so", connector="routing_source",
            streams=[{"kafka_topic": "db.state"}, {"kafka_topic": "other"}], plugin_config={"folder": str(root)},
            input_format="ByteArrayConverter", transforms=[{"type": "RegexRouter", "regex": ".*", "replacement": "$0.copy"}]))
        self.daemon.start()
        wait_for(lambda: self.daemon.delivered("out") == 1, "the routed record")
        self.assertEqual({part["topic"] for part in self.daemon.status("out")["partitions"]}, {"db/a.copy"})

    def test_bad_entries_are_refused(self):
        for streams, more, expected in [
                ([{"kafka_topic": "a b"}], {}, "1 to 249 letters"), ([{"kafka_topic": "__consumer_offsets"}], {}, "internal"),
                ([{"kafka_topic_regex": "(?!a).*"}], {}, "RE2 has no lookaround"), ([{"kafka_topic_regex": ""}], {}, "cannot be empty"),
                ([{"kafka_topic": "a", "stream": "s"}], {}, "only one of"), ([{"topic": "a"}], {}, "needs a valid `stream`"),
                ([{"kafka_topic": "s.a"}, {"stream": "s", "topic": "a"}], {}, "a second time"),
                ([{"kafka_topic_regex": "a.*"}], {"start_from": "latest"}, "earliest"),
                ([{"kafka_topic": "a"}], {"input_format": PLAIN_JSON, "transforms": [STRIP_STREAM], "plugin_config": {"url": self.url + "/{topic}"}},
                 "change only {kafka_topic}")]:
            with self.subTest(streams=streams):
                self.sink(streams, **more)
                code, out, err = self.daemon.run("check")
                self.assertNotEqual(code, 0)
                self.assertIn(expected, out + err)


if __name__ == "__main__":
    main()
