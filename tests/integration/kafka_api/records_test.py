# SPDX-License-Identifier: Apache-2.0
"""Real Kafka clients produce to and consume from one daemon."""
import random
import time
import unittest

from confluent_kafka import TIMESTAMP_LOG_APPEND_TIME, Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.kafka_wire import Wire, batch, records as encode_records
from tests.support.waiting import wait_for


class Records(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.daemon = cls.enterClassContext(Daemon(BUILD, settings=LISTENER)).start()
        cls.servers = bootstrap(cls.daemon)
        cls.admin = AdminClient({"bootstrap.servers": cls.servers})

    @classmethod
    def tearDownClass(cls):
        del cls.admin
        assert cls.daemon.stop() == 0, cls.daemon.log()

    def create(self, topic, partitions=1, **config):
        config = {name.replace("_", "."): value for name, value in config.items()}
        self.admin.create_topics([NewTopic(topic, partitions, 3, config=config)])[topic].result()

    def produce(self, topic, records, **settings):
        """Returns the delivery reports."""
        producer, reports = Producer({"bootstrap.servers": self.servers, "enable.idempotence": True, **settings}), []
        for record in records:
            producer.produce(topic, on_delivery=lambda error, message: reports.append(error or message), **record)
        self.assertEqual(producer.flush(60), 0)
        return reports

    def consumer(self, **settings):
        consumer = Consumer({"bootstrap.servers": self.servers, "group.id": "unused", "enable.auto.commit": False, "check.crcs": True, **settings})
        self.addCleanup(consumer.close)
        return consumer

    def consume(self, topic, count, partitions=1, **settings):
        consumer = self.consumer(**settings)
        consumer.assign([TopicPartition(topic, index, 0) for index in range(partitions)])
        messages = consumer.consume(count, 60)
        self.assertEqual([message.error() for message in messages], [None] * count)
        return messages

    def test_kcat_reads_a_source_and_feeds_a_sink(self):
        self.daemon.write("in.log", "one\ntwo\n")
        self.daemon.deploy("tail", connector("tail", "file_source", "logs/in", config='paths = ["../in.log"]'))
        self.daemon.deploy("out", connector("out", "file_sink", "logs/out", config='path = "../out.log"\nformat = "raw"'))
        self.daemon.cli("reload")
        wait_for(lambda: self.daemon.serving(["tail", "out"]), "the connectors")
        self.assertEqual(kcat(self.servers, "-C", "-t", "logs.in", "-c", "2"), "one\ntwo\n")
        kcat(self.servers, "-P", "-t", "logs.out", stdin=b"three\nfour\n")
        wait_for(lambda: self.daemon.delivered("out") == 2, "the sink")
        self.assertEqual(self.daemon.read("out.log"), "three\nfour\n")

    def test_every_codec_keeps_the_records(self):
        values = [b"%d %s" % (number, b"x" * (number % 300)) for number in range(2000)]
        for codec in "none", "gzip", "snappy", "lz4", "zstd":
            with self.subTest(codec):
                before = self.metric("received_bytes_total")
                self.produce(codec, [{"value": value} for value in values], **{"compression.type": codec, "linger.ms": 200})
                self.assertEqual(self.metric("received_bytes_total") - before < sum(map(len, values)) / 2, codec != "none")
                self.assertEqual([message.value() for message in self.consume(codec, len(values))], values)

    def metric(self, name):
        return next(float(line.split()[1]) for line in self.daemon.request("GET", "/metrics").splitlines() if line.startswith("sluice_kafka_api_" + name))

    def test_nulls_headers_and_timestamps_survive(self):
        records = [{"key": None, "value": b"", "timestamp": 1700000000123, "headers": [("a", None), ("a", b""), ("\u00fc", b"\0\xff")]},
                   {"key": b"", "value": None, "timestamp": 1, "headers": [("b", b"1")]},
                   {"key": b"\0\xfe", "value": b"\xff" * 70000, "timestamp": 253402300799999, "headers": [("c", b"2")]}]
        self.create("exact", message_timestamp_after_max_ms=str(2**63 - 1))
        self.produce("exact", records)
        found = [{"key": it.key(), "value": it.value(), "timestamp": it.timestamp()[1], "headers": it.headers()} for it in self.consume("exact", 3)]
        self.assertEqual(found, records)

    def test_a_record_without_an_origin_time_has_its_time_of_arrival(self):
        self.create("undated")
        before = int(time.time() * 1000)
        self.daemon.command("produce", "kafka/undated", "--lines", stdin="one\n")
        with Wire(self.daemon.port("kafka")) as wire:
            self.assertEqual(wire.produce("undated", batch(encode_records([b"two"]), 1, timestamp=0))[0], 0)
        arrival, epoch = (message.timestamp()[1] for message in self.consume("undated", 2))
        self.assertTrue(before <= arrival <= time.time() * 1000, arrival)
        self.assertEqual(epoch, 0)
        self.assertEqual(self.consumer().offsets_for_times([TopicPartition("undated", 0, before)], 10)[0].offset, 0)

    def test_log_append_time_is_the_same_for_producer_and_consumer(self):
        self.create("stamped", message_timestamp_type="LogAppendTime")
        reports = [self.produce("stamped", [{"value": b"v", "timestamp": 5}])[0] for _ in range(2)]
        self.assertEqual([message.timestamp() for message in self.consume("stamped", 2)], [report.timestamp() for report in reports])
        self.assertEqual(reports[0].timestamp()[0], TIMESTAMP_LOG_APPEND_TIME)
        self.assertGreater(reports[0].timestamp()[1], 1700000000000)

    def test_offsets_for_times_uses_unordered_record_timestamps(self):
        times = random.Random(1).sample(range(1000, 100000), 300)
        self.produce("times", [{"value": b"v" * 40000, "timestamp": time} for time in times])
        consumer = self.consumer()
        for wanted in [0, max(times) + 1, *sorted(times)[-12:], times[0]]:
            expected = next((offset for offset, time in enumerate(times) if time >= wanted), -1)
            self.assertEqual(consumer.offsets_for_times([TopicPartition("times", 0, wanted)], 60)[0].offset, expected, wanted)

    def test_a_search_by_time_finds_a_record_inside_a_batch(self):
        self.produce("inside", [{"value": b"v", "timestamp": number + 1} for number in range(20)], **{"linger.ms": 200})
        for wanted in 1, 7, 20:
            self.assertEqual(kcat(self.servers, "-Q", "-t", f"inside:0:{wanted}").split()[-1], str(wanted - 1))

    def test_small_fetch_limits_still_deliver_every_partition(self):
        self.create("wide", 20)
        self.produce("wide", [{"value": b"%05d" % number * 400, "partition": number % 20} for number in range(200)])
        limits = {"max.partition.fetch.bytes": 100, "fetch.max.bytes": 1000, "message.max.bytes": 1000}
        self.assertEqual(sorted(int(message.value()[:5]) for message in self.consume("wide", 200, 20, **limits)), list(range(200)))

    def test_a_fetch_in_a_gap_gives_an_older_client_no_empty_batch(self):
        """On an empty batch, kafka-go restarts at offset 1 and kafka-python 2.0 throws."""
        self.create("gap", cleanup_policy="compact", delete_retention_ms="0")
        self.produce("gap", [{"key": b"a", "value": b"before"}, {"key": b"b", "value": None}, {"key": b"c", "value": b"after"}])
        wait_for(lambda: self.daemon.get("topics/kafka/gap")["partitions"][0]["records"] == 2, "the removal of the tombstone")
        wire = self.enterContext(Wire(self.daemon.port("kafka")))
        wire.send_fetch("gap", 1)
        error, end, batches = wire.receive_fetch()
        self.assertEqual((error, end, int.from_bytes(batches[:8]), int.from_bytes(batches[8:12])), (0, 3, 2, len(batches) - 12))
        self.assertIn(b"after", batches)

    def test_refusals_reach_the_producer_and_the_metrics(self):
        self.create("strict", cleanup_policy="compact", max_message_bytes="2000")
        before = self.metric("rejected_batches_total")
        self.assertEqual(self.produce("strict", [{"value": b"v"}])[0].code(), KafkaError.INVALID_RECORD)
        self.assertEqual(self.produce("strict", [{"key": b"k", "value": b"v" * 3000}])[0].code(), KafkaError.MSG_SIZE_TOO_LARGE)
        self.assertEqual(self.metric("rejected_batches_total") - before, 2)
        self.assertEqual(self.produce("strict", [{"key": b"k", "value": b"v"}])[0].offset(), 0)


if __name__ == "__main__":
    main()
