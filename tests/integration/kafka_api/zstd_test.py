# SPDX-License-Identifier: Apache-2.0
"""A producer's zstd batches are stored and served without conversion, and every other reader still gets their records."""
import json
import shutil
import struct
import subprocess
import unittest
from pathlib import Path

from confluent_kafka import TIMESTAMP_LOG_APPEND_TIME, Producer, TopicPartition

from tests.compat.sample import extract
from tests.integration.kafka_api.fetch_test import codec_of, fetch_body
from tests.integration.kafka_groups.transacting import Writer, consumer, read_to_end
from tests.support.cluster import eventually
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.kafka_configs import SET, alter, create
from tests.support.kafka_listener import LISTENER, KafkaCluster, bootstrap, kcat
from tests.support.kafka_wire import Wire, batch, records, string
from tests.support.waiting import wait_for

ZSTD = 4
INVALID_TIMESTAMP, INVALID_RECORD = 32, 87


def zstd(data, *options):
    return subprocess.run(["zstd", "-q", *options], input=data, stdout=subprocess.PIPE, check=True).stdout


def lines(first, count):
    return [b"%d %s" % (number, b"shipped " * 50) for number in range(first, first + count)]


def zstd_batch(values, **fields):
    return batch(zstd(records(values)), len(values), attributes=ZSTD, **fields)


def split(batches):
    """Returns the base offset, the record count and the records of each batch."""
    found = []
    while batches:
        end = 12 + int.from_bytes(batches[8:12])
        found.append((int.from_bytes(batches[:8]), int.from_bytes(batches[57:61]), batches[61:end]))
        batches = batches[end:]
    return found


def kept_entries(node, backup):
    """Writes a backup of a running node, and counts its Kafka batches."""
    node.cli("backup", backup)
    dump = subprocess.check_output([node.program, "log", "dump", backup, "--json"], text=True)
    shutil.rmtree(backup)
    return sum("kafka" in json.loads(line).get("flags", "") for line in dump.splitlines())


class OneDaemon(unittest.TestCase):
    def start(self, configs=None, sample=None):
        self.daemon = self.enterContext(Daemon(BUILD, settings=LISTENER))
        if sample:
            extract(Path(__file__).parents[2] / f"compat/{sample}/data-clean.tar.xz", self.daemon.root, "--exclude=connectors.d")
        self.connect()
        self.assertEqual(create(self.wire, "t", configs or {})[0], 0)

    def connect(self):
        self.servers = bootstrap(self.daemon.start())
        self.wire = self.enterContext(Wire(self.daemon.port("kafka")))

    def tearDown(self):
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log())

    def produce(self, data):
        self.assertEqual(self.wire.produce("t", data)[0], 0)

    def fetch(self, offset, version=10, **options):
        response = self.wire.call(1, version, fetch_body({0: offset}, **options))
        response.take("ihi")
        self.assertEqual(response.only_partition("hqqqii")[0], 0)
        return response.rest

    def spans(self, offset, **options):
        return [(base, count) for base, count, _ in split(self.fetch(offset, **options))]

    def consumed(self, *options):
        return kcat(self.servers, "-C", "-e", "-t", "t", "-Xcheck.crcs=true", *options).encode().splitlines()

    def kept(self):
        return kept_entries(self.daemon, self.daemon.root / "dumped")

    def over_http(self):
        response = self.daemon.request("GET", "topics/kafka/t/records?offset=earliest&limit=1000")
        return [json.loads(line)["payload"].encode() for line in response.splitlines()]

    def test_a_consumer_gets_the_producers_blocks_also_after_a_crash(self):
        self.start()
        sent = [zstd(records(lines(100 * index, 100)), option) for index, option in enumerate(["-19", "--no-check", "--fast=5"])]
        for frame in sent:
            self.produce(batch(frame, 100, attributes=ZSTD))
        before = self.fetch(0)
        self.daemon.kill()
        self.connect()
        self.assertEqual(self.fetch(0), before)
        for frame, (_, _, served) in zip(sent, split(before), strict=True):
            self.assertEqual((served[10:], int.from_bytes(served[6:10], "little")), (frame[6:], len(zstd(served, "-d"))))
        self.assertEqual(self.consumed(), lines(0, 300))
        self.assertEqual(self.consumed("-o150"), lines(150, 150))

    def test_fetch_limits_count_compressed_bytes(self):
        self.start()
        for first in 0, 100, 200:
            self.produce(zstd_batch(lines(first, 100)))
        whole = len(self.fetch(0))
        self.assertEqual(self.spans(50, limit=1), [(0, 100)])
        self.assertEqual(self.spans(0, limit=whole - 1), [(0, 100), (100, 100)])
        self.assertEqual(self.spans(0, limit=whole + 1000), [(0, 100), (100, 100), (200, 100)])

    def test_a_batch_is_converted_for_an_old_client_another_codec_or_deleted_records(self):
        self.start()
        self.produce(zstd_batch(lines(0, 100)))
        self.assertEqual(split(self.fetch(0, version=9)), [(0, 100, records(lines(0, 100)))])
        self.wire.call(21, 0, struct.pack(">i", 1) + string("t") + struct.pack(">iiqi", 1, 0, 30, 30_000))
        self.assertEqual(self.spans(50), [(30, 70)])
        self.produce(zstd_batch(lines(100, 100)))
        for config, codec in ("gzip", "gzip"), ("uncompressed", "none"):
            self.assertEqual(alter(self.wire, "t", ("compression.type", SET, config))[0], 0)
            wait_for(lambda codec=codec: codec_of(self.fetch(100)) == codec, f"batches with {codec}")
        self.produce(zstd_batch(lines(200, 100)))
        self.assertEqual((self.consumed(), self.kept()), (lines(30, 270), 2))

    def test_producers_with_and_without_zstd_share_a_partition(self):
        self.start()
        for first in range(0, 600, 20):
            values = lines(first, 20)
            self.produce(batch(records(values), 20) if first in (100, 140, 500) else zstd_batch(values))
        for limit in 1000, 30_000, 1 << 20:
            self.assertEqual(self.consumed(f"-Xfetch.message.max.bytes={limit}"), lines(0, 600))

    def test_one_response_has_the_producers_blocks_between_converted_batches(self):
        self.start()
        sent = {first: zstd(records(lines(first, 20)), "-19") for first in (1, 22, 42)}
        for first in 0, 1, 21, 22, 42, 62:
            self.produce(batch(sent[first], 20, attributes=ZSTD) if first in sent else batch(records(lines(first, 1)), 1))
        for offset, spans in (0, [(0, 1), (1, 20), (21, 1), (22, 20), (42, 20), (62, 1)]), (30, [(22, 20), (42, 20), (62, 1)]):
            served = split(self.fetch(offset))
            self.assertEqual([(base, count) for base, count, _ in served], spans)
            for base, _, data in served:
                if base in sent:
                    self.assertEqual(data[10:], sent[base][6:])
        self.assertEqual(self.consumed(), lines(0, 63))

    def test_unusual_batches_are_converted(self):
        self.start()
        plain, large = records(lines(0, 10)), [b"x" * (3 << 20)] * 3
        self.produce(zstd_batch(lines(0, 10), timestamp=-1))
        self.produce(batch(zstd(plain[:1000]) + zstd(plain[1000:]), 10, attributes=ZSTD))
        self.produce(batch(zstd(plain[:1] + bytes([plain[1] | 0x80, 0]) + plain[2:]), 10, attributes=ZSTD))  # a padded length
        self.produce(zstd_batch([b""] * 3 + large))
        self.assertEqual((self.consumed(), self.kept()), (lines(0, 10) * 3 + [b""] * 3 + large, 0))
        self.produce(zstd_batch(large[:2]))
        self.assertEqual((self.consumed("-o36"), self.kept()), (large[:2], 1))

    def test_invalid_batches_are_refused(self):
        self.start()
        plain = records(lines(0, 10))
        for frame, count in (zstd(plain)[:-1], 10), (zstd(plain[:-1]), 10), (zstd(plain), 9), (zstd(plain), 11), (b"", 1):
            self.assertEqual(self.wire.produce("t", batch(frame, count, attributes=ZSTD))[0], INVALID_RECORD)
        self.assertEqual(self.wire.produce("t", zstd_batch(lines(0, 10), timestamp=2**52))[0], INVALID_TIMESTAMP)
        self.assertEqual(create(self.wire, "keyed", {"cleanup.policy": "compact"})[0], 0)
        self.assertEqual(self.wire.produce("keyed", zstd_batch(lines(0, 10)))[0], INVALID_RECORD)
        self.assertEqual(self.consumed(), [])

    def test_a_repeated_batch_is_stored_once(self):
        self.start()
        data = zstd_batch(lines(0, 10), producer=(5, 0, 0))
        self.assertEqual([self.wire.produce("t", data) for _ in range(2)], [(0, 0)] * 2)
        self.assertEqual((self.consumed(), self.kept()), (lines(0, 10), 1))

    def test_timestamps_are_the_producers_or_the_logs(self):
        self.start()
        producer = Producer({"bootstrap.servers": self.servers, "compression.type": "zstd", "linger.ms": 60_000})
        producer.list_topics("t", 60)
        for value, timestamp in zip(lines(0, 3), (5000, 3000, 9000), strict=True):
            producer.produce("t", value, timestamp=timestamp)
        self.assertEqual(producer.flush(60), 0)
        self.assertEqual((self.consumed(r"-f%T\n"), self.kept()), ([b"5000", b"3000", b"9000"], 1))
        self.assertEqual(self.wire.list_offset("t", 6000), (0, 9000, 2))
        self.assertEqual(create(self.wire, "stamped", {"message.timestamp.type": "LogAppendTime"})[0], 0)
        reports = []
        producer.produce("stamped", lines(0, 1)[0], timestamp=5, on_delivery=lambda _, message: reports.append(message.timestamp()))
        self.assertEqual(producer.flush(60), 0)
        reader = consumer(self.servers)
        self.addCleanup(reader.close)
        reader.assign([TopicPartition("stamped", 0, 0)])
        self.assertEqual(([reader.poll(60).timestamp()], reports[0][0], self.kept()), (reports, TIMESTAMP_LOG_APPEND_TIME, 2))

    def test_a_sink_the_http_api_and_a_restored_backup_have_the_records(self):
        self.start()
        self.daemon.deploy("out", connector("out", "file_sink", "kafka/t", config='path = "../out.log"\nformat = "raw"'))
        self.daemon.cli("reload")
        for first in 0, 300:
            self.produce(zstd_batch(lines(first, 300)))
        wait_for(lambda: self.daemon.delivered("out") == 600, "the sink")
        self.assertEqual((self.daemon.read("out.log").encode().splitlines(), self.over_http()), (lines(0, 600),) * 2)
        self.daemon.cli("backup", self.daemon.root / "backup")
        self.assertEqual(self.daemon.stop(), 0)
        shutil.rmtree(self.daemon.data)
        self.daemon.cli("restore", self.daemon.root / "backup")
        self.connect()
        self.produce(zstd_batch(lines(600, 10)))
        self.assertEqual((self.consumed(), self.kept()), (lines(0, 610), 3))

    def test_aborted_batches_are_hidden_and_the_consumer_reaches_the_end(self):
        self.start()
        a, b, c = (value.decode() for value in lines(0, 3))
        writer = Writer(self.servers, "writer", compression_type="zstd")
        writer.begin("t", [a]).commit()
        writer.begin("t", [b]).abort()
        writer.begin("t", [c])
        self.assertEqual(read_to_end(self.servers, "t")[0], {0: a})
        writer.commit()
        self.assertEqual(read_to_end(self.servers, "t"), ({0: a, 4: c}, 6))
        self.assertEqual(read_to_end(self.servers, "t", isolation="read_uncommitted"), ({0: a, 2: b, 4: c}, 6))
        self.assertEqual((self.over_http(), self.kept()), ([a.encode(), c.encode()], 3))

    def test_compaction_keeps_the_last_value_of_each_key(self):
        self.start({"cleanup.policy": "compact", "delete.retention.ms": "1000"})
        keyed = b"".join(b"%d:%b\n" % (number % 10, value) for number, value in enumerate(lines(0, 100))) + b"0:\n"
        kcat(self.servers, "-P", "-t", "t", "-zzstd", "-K:", "-Z", "-Hsource=shop", stdin=keyed)
        expected = [b"%d %d source=shop %b" % (offset, offset % 10, lines(offset, 1)[0]) for offset in range(91, 100)] + [b"100 0 source=shop "]
        wait_for(lambda: self.consumed(r"-f%o %k %h %s\n") == expected, "the compaction", seconds=60)

    def test_a_batch_in_which_compaction_has_stopped_is_served_without_the_removed_records(self):
        self.start({"cleanup.policy": "compact", "delete.retention.ms": "1000"})
        self.daemon.deploy("out", connector("out", "null_sink", "kafka/t"))
        self.daemon.cli("reload")
        kcat(self.servers, "-P", "-t", "t", "-K:", stdin=b"0:first\n")
        wait_for(lambda: self.daemon.delivered("out") == 1, "the sink")
        self.daemon.cli("connector", "pause", "out")
        keyed = b"".join(b"%d:%b\n" % (number % 10, value) for number, value in enumerate(lines(1, 99), 1))
        kcat(self.servers, "-P", "-t", "t", "-zzstd", "-K:", "-Xlinger.ms=1000", stdin=keyed)
        self.assertEqual(self.spans(50), [(1, 99)])
        self.daemon.cli("connector", "seek", "out", "--offset", "50")
        wait_for(lambda: self.consumed(r"-f%o\n") == [b"%d" % offset for offset in range(40, 100)], "the compaction", seconds=60)
        self.assertEqual(self.spans(50), [(50, 50)])

    def test_batches_are_kept_from_feature_level_six(self):
        self.start(sample="d7eadeb5")
        self.produce(zstd_batch(lines(0, 10)))
        self.assertEqual(self.kept(), 0)
        self.daemon.cli("cluster", "upgrade", "--yes")
        self.produce(zstd_batch(lines(10, 10)))
        self.assertEqual((self.consumed(), self.kept()), (lines(0, 20), 1))


class ThreeNodes(unittest.TestCase):
    def test_each_replica_serves_the_batches(self):
        cluster = KafkaCluster(BUILD)
        self.addCleanup(cluster.remove)
        cluster.form()
        cluster.nodes[0].create_topic("kafka/t")
        for turn, node in enumerate(cluster.nodes):
            node.kill()
            kcat(cluster.bootstrap(), "-P", "-E", "-t", "t", "-zzstd", "-Xenable.idempotence=true", stdin=b"\n".join(lines(100 * turn, 100)))
            read = kcat(cluster.bootstrap(), "-C", "-E", "-t", "t", "-c", str(100 * turn + 100), "-Xcheck.crcs=true")
            self.assertEqual(read.encode().splitlines(), lines(0, 100 * turn + 100))
            cluster.start()
        for node in cluster.nodes:
            eventually(lambda node=node: node.payloads("kafka/t") == [line.decode() for line in lines(0, 300)], f"the records on {node.name}")
        self.assertGreaterEqual(kept_entries(cluster.nodes[0], cluster.root / "backup"), 3)


if __name__ == "__main__":
    main()
