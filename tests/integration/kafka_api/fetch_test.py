# SPDX-License-Identifier: Apache-2.0
"""Fetch sessions, batches and codecs, and the connections' share of memory and descriptors."""
import contextlib
import gzip
import hashlib
import resource
import socket
import struct
import unittest
from pathlib import Path

from tests.compat.sample import extract
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.kafka_configs import SET, alter
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.kafka_wire import Wire, batch, records, string
from tests.support.waiting import wait_for

OUT_OF_RANGE, NO_SESSION, WRONG_EPOCH, INVALID = 1, 70, 71, 87
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


def fetch_body(offsets, session=(0, -1), forget=(), limit=50 << 20):
    """For the topic `t`, in version 9 or 10. `offsets` is by partition."""
    def topic(items):
        return struct.pack(">i", 1) + string("t") + struct.pack(">i", len(items)) + b"".join(items) if items else bytes(4)
    wanted = [struct.pack(">iiqqi", index, -1, offset, -1, limit) for index, offset in offsets.items()]
    return struct.pack(">iiiibii", -1, 0, 1, limit, 0, *session) + topic(wanted) + topic([struct.pack(">i", index) for index in forget])


def codec_of(batches):
    return CODECS[batches[22] & 7]


class Fetch(unittest.TestCase):
    def start(self, partitions, prefix=(), sample=None):
        self.daemon = self.enterContext(Daemon(BUILD, settings="shards = 2\n" + LISTENER))
        if sample:
            extract(Path(__file__).parents[2] / f"compat/{sample}/data-clean.tar.xz", self.daemon.root, "--exclude=connectors.d")
        self.daemon.prefix = list(prefix)
        self.daemon.start().post("topics", name="kafka/t", partitions=partitions)
        self.wire = self.connect()

    def tearDown(self):
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log())

    def connect(self):
        return self.enterContext(Wire(self.daemon.port("kafka")))

    def produce(self, *values, partition=0):
        self.assertEqual(self.wire.produce("t", batch(records(values), len(values)), partition)[0], 0)

    def fetch(self, *arguments, version=10, **options):
        """Returns the error code, the session id, and each partition's error code or batches."""
        response, found = self.wire.call(1, version, fetch_body(*arguments, **options)), {}
        _, error, session, topics = response.take("ihii")
        for _ in range(topics):
            response.string()
            for _ in range(response.take("i")[0]):
                index, code, *_, size = response.take("ihqqqii")
                found[index] = code or response.take(f"{size}s")[0]
        return error, session, found

    def test_the_epoch_decides_whether_a_fetch_is_full(self):
        self.start(1)
        for session in -1, 0, 12345:
            self.assertEqual(self.fetch({0: 0}, (session, -1)), (0, 0, {0: b""}))
            self.assertEqual(self.fetch({0: 0}, (session, 1)), (NO_SESSION, 0, {}))
            self.assertEqual(self.fetch({0: 0}, (session, 0))[::2], (0, {0: b""}))

    def test_a_session_sends_only_what_changed(self):
        self.start(3)
        session = self.fetch({0: 0, 1: 0}, (0, 0))[1]
        self.assertEqual(self.fetch({}, (session, 1)), (0, session, {}))
        self.assertEqual(self.fetch({}, (session, 1)), (WRONG_EPOCH, 0, {}))
        self.produce(b"news", partition=1)
        for epoch in 2, 3:  # until the client moves on
            self.assertEqual({index: b"news" in data for index, data in self.fetch({}, (session, epoch))[2].items()}, {1: True})
        self.assertEqual(self.fetch({0: 9, 1: 1, 2: 0}, (session, 4))[2], {0: OUT_OF_RANGE, 2: b""})
        self.produce(b"forgotten", partition=1)
        self.assertEqual(self.fetch({0: 0}, (session, 5), forget=[1])[2], {0: b""})
        self.assertEqual(self.fetch({}, (session, -1)), (0, 0, {}))
        self.assertEqual(self.fetch({}, (session, 6))[0], NO_SESSION)

    def test_the_first_batch_is_whole_whatever_the_limit(self):
        self.start(2)
        for partition in 0, 0, 1:
            self.produce(*[b"value"] * 10, partition=partition)
        for limit, offset, count in (0, 0, 10), (100, 0, 10), (1, 4, 6):
            self.assertEqual([data.count(b"value") for data in self.fetch({0: offset, 1: 0}, limit=limit)[2].values()], [count, 0])
        for index, (offset, size) in enumerate([(20, 1 << 20), (10, 100)]):
            self.wire.produce("t", batch(gzip.compress(records([bytes(size)] * 3)), 3, attributes=1), index)
            self.assertEqual(gzip.decompress(self.fetch({index: offset}, limit=1)[2][index][61:]), records([bytes(size)] * 3))

    def test_compressed_batches_are_sent_from_their_start_to_their_end(self):
        self.start(1)
        for size in 100, 100, 1 << 20:
            self.wire.produce("t", batch(gzip.compress(records([bytes(size)] * 10)), 10, attributes=1))

        def first_and_count(offset, limit):
            data = self.fetch({0: offset}, limit=limit)[2][0]
            return int.from_bytes(data[:8]), int.from_bytes(data[57:61])

        for limit, count in (1, 10), (1800, 10), (3 << 20, 20):
            self.assertEqual(first_and_count(5, limit), (0, count))
        self.assertEqual(first_and_count(25, 1), (25, 5), "the whole batch exceeds every limit")
        self.assertEqual(kcat(bootstrap(self.daemon), "-C", "-e", "-t", "t", "-o5", "-f%o ").split(), list(map(str, range(5, 30))))
        self.wire.call(21, 0, struct.pack(">i", 1) + string("t") + struct.pack(">iiqi", 1, 0, 3, 30_000))
        self.assertEqual(first_and_count(5, 1), (3, 7), "deleted records are not sent")

    def test_consumers_get_the_codec_of_the_producer_or_the_topic(self):
        self.start(len(CODECS))
        lines = "".join(f"{number} {'shipped ' * 100}\n" for number in range(500))
        for index, codec in enumerate(CODECS):
            kcat(bootstrap(self.daemon), "-P", "-t", "t", "-p", str(index), f"-Xcompression.codec={codec}", stdin=lines.encode())
        self.daemon.kill()
        self.daemon.start()
        self.wire = self.connect()
        for index, codec in enumerate(CODECS):
            data = self.fetch({index: 0})[2][index]
            self.assertEqual((codec_of(data), len(data) < len(lines) / 4), (codec, codec != "none"))
            self.assertEqual(kcat(bootstrap(self.daemon), "-C", "-e", "-t", "t", "-p", str(index), "-Xcheck.crcs=true"), lines)
        self.assertEqual(codec_of(self.fetch({4: 0}, version=9)[2][4]), "none")
        for config, codec in ("uncompressed", "none"), ("gzip", "gzip"):
            self.assertEqual(alter(self.wire, "t", ("compression.type", SET, config))[0], 0)
            wait_for(lambda codec=codec: set(map(codec_of, self.fetch({0: 0, 4: 0})[2].values())) == {codec}, f"batches with {codec}")
        self.produce(noise := hashlib.shake_128().digest(5000))
        data = self.fetch({0: 500})[2][0]
        self.assertEqual((codec_of(data), noise in data), ("none", True))

    def test_codecs_and_empty_header_names_are_stored_from_feature_level_four(self):
        self.start(2, sample="055c8a1a")
        with_empty_name = batch(b"\x10\0\0\0\x01\x01\x02\0\0", 1)
        for partition, expected in enumerate([("none", INVALID), ("gzip", 0)]):
            if partition:
                self.daemon.cli("cluster", "upgrade", "--yes")
            self.wire.produce("t", batch(gzip.compress(records([bytes(1000)])), 1, attributes=1), partition)
            self.assertEqual((codec_of(self.fetch({partition: 0})[2][partition]), self.wire.produce("t", with_empty_name)[0]), expected)

    def test_stalled_consumers_share_a_budget_and_leave_some_for_others(self):
        self.start(1)
        kcat(bootstrap(self.daemon), "-P", "-t", "t", stdin=(b"v" * 50_000 + b"\n") * 170)
        sizes = []
        with contextlib.ExitStack() as stalled:
            for _ in range(24):
                wire = stalled.enter_context(Wire(self.daemon.port("kafka")))
                wire.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
                wire.send(1, 10, fetch_body({0: 0}))
                sizes.append(int.from_bytes(wire.read(4)))
            self.assertLess(min(sizes), 7 << 20, sizes)
            self.assertGreater(len(self.fetch({0: 0})[2][0]), 50_000)
        wait_for(lambda: len(self.fetch({0: 0})[2][0]) + 100 > sizes[0] > 7 << 20, "a response of the full size")

    def test_files_give_way_to_connections_up_to_a_limit(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        partitions, limit = 100, 128
        self.start(partitions, ["prlimit", f"--nofile={512 + 64 + limit}"])
        for partition in range(partitions):
            self.produce(b"before", partition=partition)
        for _ in range(limit - 1):
            self.connect().call(18, 0, b"")
        self.assertTrue(all(wire.is_closed() for wire in [self.connect() for _ in range(600)]))
        self.daemon.wait_for_log(f"refused because the maximum of {limit} connections")
        for partition in range(partitions):
            self.produce(b"after", partition=partition)
        self.assertEqual({partition["next_offset"] for partition in self.daemon.get("topics/kafka/t")["partitions"]}, {2})
        descriptors = Path(f"/proc/{self.daemon.process.pid}/fd")
        wait_for(lambda: sum(link.is_file() for link in descriptors.iterdir()) < 90, "the log's files to be closed")
        self.assertNotIn("Too many open files", self.daemon.log())


if __name__ == "__main__":
    main()
