# SPDX-License-Identifier: Apache-2.0
"""A sink that reads the wrong topic is reported, and a healthy job is not."""
import unittest

from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

CODE = "pipeline.topic_mismatch"
STRICT = ("run", "--until-drained", "--strict")
LISTENER = '[kafka_api]\naddress = "127.0.0.1:0"'
ROUTER = 'transforms = [{ type = "add_fields", fields = { "$topic" = "eu.orders" } }]'


def source(topic="shop/orders", top="", key="files"):
    return {key: connector(key, "file_source", topic, top, 'paths = ["../in.jsonl"]')}


def capture(config=""):
    return {"capture": connector("capture", "postgres_cdc_source", "db/state", "", f'connection = "host=/none"\ntables = ["public.*"]\n{config}')}


def sink(topic, top="", key="out"):
    text = connector(key, "null_sink", topic, top)
    return {key: text.replace("topic =", "topic_pattern =") if "*" in topic else text}


class Ends(unittest.TestCase):
    def job(self, files, settings=""):
        daemon = self.enterContext(Daemon(BUILD, files, settings))
        daemon.write("in.jsonl", '{"id": 1}\n')
        return daemon

    def test_check_names_the_fix_and_keeps_its_exit_code(self):
        for files, settings, fix in [
            (source() | sink("shop/ordres"), "", '`topic = "orders"`'),
            (source() | sink("shop/ordres"), LISTENER, '`topic = "orders"`'),
            (source() | sink("main/records"), "", '`stream = "shop"` and `topic = "orders"`'),
            (capture() | sink("db/state"), LISTENER, '`topic_pattern = "*.*"` instead of `topic`'),
            (capture('topic_prefix = "eu."') | sink("db/public.*"), "", '`topic_pattern = "eu.*.*"`'),
            (capture("whole_transactions = true") | sink("db/public.*"), "", '`topic = "state"` instead of the pattern'),
        ]:
            with self.subTest(files=files):
                [finding] = self.job(files, settings).run_json("check")["findings"]
                self.assertIn(f"Did you mean {fix}?", finding["message"])
                self.assertTrue(finding["file"].endswith("out.toml"))

    def test_check_spares_healthy_jobs(self):
        kafka = connector("copy", "kafka_source", "shop/state", "", 'brokers = ["127.0.0.1:1"]\ntopics = ["orders"]\nroute_by_topic = true')
        for name, files, settings in [
            ("no sink", source(), ""),
            ("no source", sink("shop/orders"), ""),
            ("disabled source", source(top="enabled = false") | sink("shop/ordres"), ""),
            ("disabled sink", source() | sink("shop/ordres", "enabled = false"), ""),
            ("disabled partner", source() | source("shop/items", "enabled = false", "items") | sink("shop/items"), ""),
            ("dead letters", source() | sink("dlq/dlq.files"), ""),
            ("a client between the ends", source("raw/orders") | sink("clean/orders"), LISTENER),
            ("numbered topics", source("shop/orders1") | sink("shop/orders2"), LISTENER),
            ("lettered topics", source("shop/orders_a") | sink("shop/orders_b"), LISTENER),
            ("a further sink for clients", source() | sink("shop/orders", key="first") | sink("shop/clicks"), ""),
            ("a similar topic for clients", source("logs/http") | sink("logs/http", key="first") | sink("logs/https"), ""),
            ("one table", capture() | sink("db/public.orders"), ""),
            ("a prefix", capture('topic_prefix = "eu."') | sink("db/eu.public.*"), ""),
            ("one topic", capture("whole_transactions = true") | sink("db/state"), ""),
            ("a routing transform", source(top=ROUTER) | sink("shop/eu.orders"), ""),
            ("routed Kafka topics", {"copy": kafka} | sink("shop/orders"), ""),
        ]:
            with self.subTest(name):
                self.assertEqual(self.job(files, settings).run_json("check")["findings"], [])

    def test_every_strict_run_fails_until_the_fix(self):
        daemon = self.job(source() | sink("shop/ordres"))
        for _ in range(2):
            self.assertRegex(daemon.cli(*STRICT, code=1), f"{CODE}.*shop/ordres.*shop/orders")
        for command in ("run", "--until-drained"), ("check",), ("doctor",):
            self.assertIn(CODE, daemon.cli(*command))
        daemon.deploy_all(sink("shop/orders"))
        self.assertIn("1 delivered", daemon.cli(*STRICT))

    def test_a_routed_topic_may_be_empty_but_not_misspelt(self):
        daemon = self.job(source("shop/all", ROUTER))
        for topic, is_misspelt in ("eu.ordres", True), ("orders", True), ("eu.refunds", False):
            daemon.deploy_all(sink(f"shop/{topic}"))
            self.assertEqual('topic = "eu.orders"' in daemon.cli(*STRICT, code=1), is_misspelt)
        daemon.deploy_all(sink("shop/eu.orders", key="orders"))
        daemon.cli(*STRICT)

    def warned(self):
        daemon = self.job(source() | sink("shop/clicks")).start()
        wait_for(lambda: daemon.status("out")["conditions"], "the warning")
        return daemon

    def assert_warning_ends(self, daemon):
        wait_for(lambda: not daemon.status("out")["conditions"], "the end of the warning")
        daemon.cli("status")
        self.assertNotIn(CODE, daemon.cli("check"))

    def test_status_warns_until_a_client_writes(self):
        daemon = self.warned()
        self.assertRegex(daemon.cli("status", code=1), "shop/clicks.*shop/orders")
        self.assertIn(CODE, daemon.output("why", "out"))
        self.assertEqual(daemon.cli("doctor").count(CODE), 1)
        wait_for(lambda: daemon.serving(["out"]), "the sink's topic")
        daemon.cli("produce", "shop/clicks", "--lines", stdin="one\n")
        self.assert_warning_ends(daemon)
        self.assertEqual(daemon.stop(), 0)
        daemon.cli(*STRICT)

    def test_a_paused_end_is_no_fault(self):
        for key in "files", "out":
            daemon = self.warned()
            daemon.cli("connector", "pause", key)
            self.assert_warning_ends(daemon)

    def test_a_stored_definition_is_an_end(self):
        daemon = self.warned()
        daemon.post("definitions", definition=sink("shop/orders", key="stored")["stored"])
        self.assert_warning_ends(daemon)


class EndsOnTwoNodes(ClusterTest):
    def test_only_a_misspelling_is_reported(self):
        n1, _, n3 = self.nodes
        self.cluster.deploy("numbers", connector("numbers", "random_source", "shop/orders", config="count = 1"))
        for key, topic in ("out", "shop/ordres"), ("other", "shop/clicks"):
            self.cluster.deploy(key, sink(topic, 'node = "n2"', key)[key])
        self.cluster.form()
        eventually(lambda: CODE in n3.output("status") and n1.serving(["other"]), "the warning")
        self.assertEqual(n1.status("other")["conditions"], [])


if __name__ == "__main__":
    main()
