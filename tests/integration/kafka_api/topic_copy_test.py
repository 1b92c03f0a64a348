# SPDX-License-Identifier: Apache-2.0
"""kafka_source with route_by_topic into the stream `kafka`. A second daemon stands in for the Kafka cluster."""
import unittest
from pathlib import Path

from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic

from tests.compat.sample import extract
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import ApiError, Daemon
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.waiting import wait_for

COMPACT = {"cleanup.policy": "compact", "min.compaction.lag.ms": "3600000"}
SET_ON_TOPIC = 1


def result(futures):
    return next(iter(futures.values())).result()


def layout(daemon):
    """The partition count and the configs of each topic that Kafka clients see, but for the source's own and the dead letters."""
    admin = AdminClient({"bootstrap.servers": bootstrap(daemon)})
    found = {}
    for name, topic in admin.list_topics(timeout=60).topics.items():
        if name != "rest" and not name.startswith("dlq."):
            configs = result(admin.describe_configs([ConfigResource("topic", name)]))
            found[name] = len(topic.partitions), {key: entry.value for key, entry in configs.items() if entry.source == SET_ON_TOPIC}
    return found


def records(daemon, topic):
    return sorted(kcat(bootstrap(daemon), "-C", "-e", "-t", topic, "-f", "%p %o %T %k %s\n").splitlines())


class TopicCopy(unittest.TestCase):
    def setUp(self):
        self.old = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        self.new = self.enterContext(Daemon(BUILD, settings=LISTENER))
        self.admin = AdminClient({"bootstrap.servers": bootstrap(self.old)})

    def tearDown(self):
        del self.admin
        self.assertEqual(self.new.stop(), 0, self.new.log())

    def create(self, topic, partitions, configs=None):
        result(self.admin.create_topics([NewTopic(topic, partitions, 1, config=configs or {})]))

    def produce(self, topic, *partitions):
        for partition in partitions:
            kcat(bootstrap(self.old), "-P", "-t", topic, "-p", str(partition), "-K:", stdin=f"k{partition}:v\n".encode())

    def deploy(self, topic="kafka/rest", top="", options="", routes="true"):
        config = f'brokers = ["{bootstrap(self.old)}"]\ntopic_pattern = ".*"\nroute_by_topic = {routes}\nrefresh_interval = "200ms"'
        self.new.deploy("copy", connector("copy", "kafka_source", topic, top, config).replace("[plugin_config]", options + "\n[plugin_config]"))

    def expect_ends(self, topic, ends):
        wait_for(lambda: [partition["next_offset"] for partition in self.new.get(f"topics/{topic}")["partitions"]] == ends,
                 f"the end offsets {ends} of {topic}", tolerate=(ApiError,))

    def warnings(self):
        return {condition["subject"]: condition["text"] for condition in self.new.status("copy").get("conditions", [])}

    def check_copies(self, top="", *arguments):
        self.create("orders", 3, COMPACT)
        self.create("shop.orders", 2, {"retention.ms": "86400000"})
        self.create("_schemas", 1, COMPACT)
        self.create("empty", 4, COMPACT)
        for topic, partitions in ("orders", (0, 2, 2)), ("shop.orders", (1,)), ("_schemas", (0,)):
            self.produce(topic, *partitions)
        self.deploy(top=top)
        self.new.start(*arguments)
        self.expect_ends("kafka/orders", [1, 0, 2])
        self.expect_ends("shop/orders", [0, 1])

        result(self.admin.create_partitions([NewPartitions("orders", 5)]))
        self.produce("orders", 4, 0)
        self.expect_ends("kafka/orders", [2, 0, 2, 0, 1])

        # A sink that is added later does not take the topic away from its Kafka clients.
        self.assertEqual(self.new.stop(), 0)
        self.new.deploy("all", connector("all", "null_sink", "kafka/*").replace("topic =", "topic_pattern ="))
        self.produce("shop.orders", 0)
        self.new.start(*arguments)
        self.expect_ends("shop/orders", [1, 1])
        self.expect_ends("kafka/_schemas", [1])
        self.expect_ends("kafka/empty", [0, 0, 0, 0])
        self.assertEqual(layout(self.new), layout(self.old))
        for topic in "orders", "shop.orders", "_schemas":
            self.assertEqual(records(self.new, topic), records(self.old, topic))
        self.assertIsNone(self.new.get("topics/kafka/orders")["options"]["retention"].get("hard_bytes"))
        self.assertEqual(self.warnings(), {})
        self.assertIn("shop/orders", self.new.cli("connector", "audit", "copy"))

    def test_a_copy_keeps_the_name_the_partitions_and_the_configs(self):
        self.check_copies("", "--check-plugins")

    def test_an_isolated_source_makes_the_same_copies(self):
        self.check_copies('isolation = "process"')

    def test_the_entrys_own_topic_is_copied_and_its_written_options_win(self):
        self.create("orders", 3, COMPACT)
        self.create("clicks", 1, {"retention.ms": "3600000", "message.timestamp.type": "LogAppendTime"})
        self.produce("orders", 2)
        self.produce("clicks", 0)
        self.deploy("kafka/orders", options='retention.age = "30d"')
        self.new.start()
        self.expect_ends("kafka/orders", [0, 0, 1])
        self.expect_ends("kafka/clicks", [1])
        copies = layout(self.new)
        self.assertLessEqual(COMPACT.items(), copies["orders"][1].items())
        self.assertEqual(copies["clicks"][1]["retention.ms"], str(30 * 86_400_000))
        self.assertEqual(records(self.new, "clicks"), records(self.old, "clicks"))

    def test_a_copy_avoids_other_writers_and_stays_where_a_sink_reads_it(self):
        topics = "dlq.copy", "shop.orders", "web.clicks"
        for topic in *topics, "users":
            self.create(topic, 2, COMPACT)
            self.produce(topic, 1)
        self.new.deploy("clicks", connector("clicks", "null_sink", "kafka/web.*").replace("topic =", "topic_pattern ="))
        self.new.start()
        for topic, partitions in ("shop/orders", 1), ("kafka/users", 2):
            self.new.post("topics", name=topic, partitions=partitions)
            self.new.command("produce", topic, "--lines", stdin="own\n")
        self.deploy()
        self.new.command("reload")
        for topic in topics:
            self.expect_ends(f"kafka/{topic}", [0, 1])
        wait_for(lambda: sum(partition["next_offset"] for partition in self.new.get("topics/kafka/users")["partitions"]) == 2, "the users")
        self.expect_ends("shop/orders", [1])
        wait_for(lambda: self.new.delivered("clicks") == 1, "the sink")
        reasons = {"dlq.copy": "dead letters", "shop.orders": "another writer", "web.clicks": "sink 'clicks'", "users": "cleanup policy delete"}
        wait_for(lambda: set(self.warnings()) == set(reasons), "a warning for each topic")
        for topic, text in self.warnings().items():
            self.assertIn(reasons[topic], text)

    def test_a_topic_with_records_of_another_writer_never_grows(self):
        topics = "orders", "users"
        self.new.start()
        for topic in topics:
            self.create(topic, 3)
            self.produce(topic, 1)
            self.new.post("topics", name=f"kafka/{topic}")
            self.new.command("produce", f"kafka/{topic}", "--lines", stdin="own\n")
        self.deploy("kafka/orders")
        for end in 3, 4:  # the second session finds the source registered in both topics
            self.assertEqual(self.new.stop(), 0)
            for topic in topics:
                self.produce(topic, 2)
            self.new.start()
            wait_for(lambda: set(self.warnings()) == set(topics), "a warning for each topic")
            for topic in topics:
                self.expect_ends(f"kafka/{topic}", [end])
                self.assertIn("keeps its 1 partition(s) for the original's 3, because it has another writer", self.warnings()[topic])

    def test_a_compacted_entry_grows_with_its_originals(self):
        for topic in "orders", "users":
            self.create(topic, 3)
            self.produce(topic, 2)
        self.deploy("kafka/orders", options='cleanup = "compact"')
        self.new.start()
        for topic in "orders", "users":
            self.expect_ends(f"kafka/{topic}", [0, 0, 1])
            result(self.admin.create_partitions([NewPartitions(topic, 4)]))
            self.produce(topic, 3)
            self.expect_ends(f"kafka/{topic}", [0, 0, 1, 1])
            self.assertEqual(self.new.get(f"topics/kafka/{topic}")["options"]["cleanup"], "compact")
        self.assertEqual(self.warnings(), {})

    def test_a_sink_warns_of_moved_keys_only_if_the_copy_grew_after_its_first_record(self):
        self.create("orders", 3, COMPACT)
        self.produce("orders", 0, 2)
        self.new.deploy("drop", connector("drop", "null_sink", "kafka/orders"))
        self.new.start()
        self.expect_ends("kafka/orders", [0])
        self.deploy()
        self.new.command("reload")
        wait_for(lambda: self.new.delivered("drop") == 2, "the sink")
        self.assertEqual(layout(self.new), layout(self.old))

        def codes():
            return [condition["code"] for condition in self.new.status("drop").get("conditions", [])]
        self.assertEqual((codes(), self.new.get("topics/kafka/orders").get("warnings", [])), ([], []))
        result(self.admin.create_partitions([NewPartitions("orders", 4)]))
        wait_for(lambda: codes() == ["pipeline.moved_keys"], "the warning")

    def test_a_source_that_began_below_feature_level_three_makes_no_copies(self):
        extract(Path(__file__).parents[2] / "compat/3522de02/data-clean.tar.xz", self.new.root, "--exclude=connectors.d")
        self.create("shop.orders", 3)
        self.produce("shop.orders", 1, 2)
        self.deploy()
        self.new.start()
        self.expect_ends("kafka/shop.orders", [2])
        self.new.cli("cluster", "upgrade", "--yes")
        self.assertEqual(self.new.stop(), 0)
        self.produce("shop.orders", 0)
        self.new.start()
        self.expect_ends("kafka/shop.orders", [3])

    def test_a_source_that_began_without_copies_keeps_its_rules(self):
        self.create("first", 1)
        self.produce("first", 0)
        self.deploy(routes="false")  # stores a state like that of the earlier releases
        self.new.start()
        self.expect_ends("kafka/rest", [1])
        self.assertEqual(self.new.stop(), 0)
        self.create("shop.orders", 3, {"retention.ms": "3600000"})
        self.produce("shop.orders", 1, 2)
        self.deploy()
        self.new.start()
        self.expect_ends("kafka/shop.orders", [2])
        self.assertEqual(self.new.get("topics/kafka/shop.orders")["options"], self.new.get("topics/kafka/rest")["options"])

    def test_another_stream_keeps_the_options_of_its_entry(self):
        self.create("shop.orders", 3, COMPACT)
        self.produce("shop.orders", 1, 2)
        self.deploy("archive/rest")
        self.new.start()
        self.expect_ends("archive/shop.orders", [2])
        self.assertEqual(self.new.get("topics/archive/shop.orders")["options"], self.new.get("topics/archive/rest")["options"])


if __name__ == "__main__":
    main()
