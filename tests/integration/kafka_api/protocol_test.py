# SPDX-License-Identifier: Apache-2.0
"""Requests that real clients send only after faults, and requests that they never send."""
import contextlib
import gzip
import resource
import struct
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.kafka_wire import Wire, batch, produce_body, records, sized, string
from tests.support.waiting import wait_for

OUT_OF_RANGE, CORRUPT, TOO_LARGE, RETRY, OUT_OF_ORDER, DUPLICATE, OLD_EPOCH, UNKNOWN_LEADER_EPOCH, INVALID = 1, 2, 10, 19, 45, 46, 47, 75, 87


def one(value, producer=(-1, -1, -1)):
    return batch(records([value]), 1, producer)


class Protocol(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        self.daemon.post("topics", name="kafka/t")
        self.wire = self.connect()

    def tearDown(self):
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log())

    def connect(self):
        return self.enterContext(Wire(self.daemon.port("kafka")))

    def values(self):
        return kcat(bootstrap(self.daemon), "-C", "-t", "t", "-e").split()

    def test_a_retried_batch_is_stored_once_across_restarts(self):
        sent = [one(b"%d" % sequence, (7, 0, sequence)) for sequence in range(7)]
        for data in sent[:3] + sent[:3] + sent[3:]:  # the retries arrive while the first attempts are in flight
            self.wire.send(0, 7, produce_body("t", data))
        self.assertEqual([self.wire.receive().only_partition("hq") for _ in range(10)], [(0, offset) for offset in (0, 1, 2, 0, 1, 2, 3, 4, 5, 6)])
        for stop in self.daemon.kill, self.daemon.stop:
            stop()
            self.daemon.start()
            wire = self.connect()
            self.assertEqual([wire.produce("t", data) for data in sent], [(DUPLICATE, -1)] * 2 + [(0, offset) for offset in range(2, 7)])
        self.assertEqual(self.values(), list("0123456"))

    def test_sequences_and_epochs_are_checked(self):
        for producer, error in [((1, 0, 0), 0), ((1, 0, 2), OUT_OF_ORDER), ((1, 1, 1), OUT_OF_ORDER), ((1, 1, 0), 0), ((1, 0, 1), OLD_EPOCH),
                                ((2, 0, 1), RETRY), ((2, 0, 2), RETRY), ((2, 0, 2), RETRY), ((2, 0, 0), 0), ((2, 0, 1), 0),
                                ((3, 0, 2**31 - 1), RETRY), ((3, 0, 2**31 - 1), 0), ((3, 0, 0), 0), ((3, 0, 2**31 - 3), OUT_OF_ORDER)]:
            self.assertEqual(self.wire.produce("t", one(b"v", producer))[0], error, producer)
        self.assertEqual(len(self.values()), 6)

    def test_bad_batches_are_refused_and_store_nothing(self):
        good = one(b"value")
        for name, data, error in [("checksum", good[:-2] + b"x\0", CORRUPT), ("truncated", good[:-1], INVALID), ("two", good + good, INVALID),
                                  ("empty", b"", INVALID), ("count", batch(records([b"a"]), 2**31 - 1), INVALID),
                                  ("extra record", batch(records([b"a", b"b"]), 1), INVALID),
                                  ("transaction", batch(records([b"a"]), 1, attributes=0x10), INVALID),
                                  ("timestamp", batch(records([b"a"]), 1, timestamp=2**62), 32), ("codec", batch(b"x", 1, attributes=5), 76),
                                  ("bomb", batch(gzip.compress(bytes(40 << 20)), 1, attributes=1), TOO_LARGE),
                                  *((f"codec {codec}", batch(b"\x05garbage", 1, attributes=codec), INVALID) for codec in range(1, 5))]:
            self.assertEqual(self.wire.produce("t", data), (error, -1), name)
        self.assertEqual(self.wire.produce("t", good), (0, 0))

    def test_a_malformed_request_closes_only_its_connection(self):
        header = struct.pack(">hhi", 3, 1, 1) + string("c")
        for frame in [b"GET / HTTP/1.1\r\n\r\n", struct.pack(">i", -1), sized(b""), sized(header), sized(header + struct.pack(">i", 2**31 - 1)),
                      sized(header + struct.pack(">i", 300000) + bytes(600000)), sized(struct.pack(">hhih", 999, 0, 1, -1)),
                      sized(struct.pack(">hhih", 0, 2, 1, -1))]:
            other = self.connect()
            other.socket.sendall(frame)
            self.assertTrue(other.is_closed(), frame[:20])
        self.assertEqual(self.wire.produce("t", one(b"v")), (0, 0))
        self.assertIn("version 2 of Produce", self.daemon.log())

    def test_a_newer_api_versions_request_gets_the_oldest_layout(self):
        response = self.wire.call(18, 99, b"")
        self.assertEqual(response.take("h"), (35,))
        self.assertIn((18, 0, 4), [response.take("hhh") for _ in range(response.take("i")[0])])

    def test_acks_0_is_stored_if_the_client_leaves_at_once_and_a_failure_closes(self):
        with self.connect() as leaving:
            for number in range(50):
                leaving.send(0, 7, produce_body("t", one(b"%d" % number), acks=0))
        wait_for(lambda: self.wire.list_offset("t", -1)[2] == 50, "the records")
        self.assertEqual(self.values(), [str(number) for number in range(50)])
        self.wire.send(0, 7, produce_body("missing", one(b"v"), acks=0))
        self.assertTrue(self.wire.is_closed())

    def test_fetch_waits_for_min_bytes_and_reports_bad_positions(self):
        self.wire.send_fetch("t", 0, wait_ms=55000, min_bytes=1000)
        producer = self.connect()
        for value in b"a" * 10, b"b" * 1000:
            producer.produce("t", one(value))
        error, end, data = self.wire.receive_fetch()
        self.assertEqual((error, end, b"a" * 10 in data, b"b" * 1000 in data), (0, 2, True, True))
        for offset, epoch, expected in (2, -1, 0), (3, -1, OUT_OF_RANGE), (-5, -1, OUT_OF_RANGE), (0, 1, UNKNOWN_LEADER_EPOCH):
            self.wire.send_fetch("t", offset, wait_ms=10, epoch=epoch)
            self.assertEqual(self.wire.receive_fetch()[::2], (expected, b""), offset)
        self.wire.send_fetch("t", 2, wait_ms=55000)  # the daemon stops while this waits

    def test_producers_beyond_the_memory_limit_wait_and_a_fetch_is_capped(self):
        body = produce_body("t", one(b"v" * (1 << 20)))

        def flood(wire):
            for _ in range(8):
                wire.send(0, 7, body)
            return [wire.receive().only_partition("hq") for _ in range(8)]
        with ThreadPoolExecutor(12) as pool:
            results = list(pool.map(flood, [self.connect() for _ in range(12)]))
        self.assertEqual(results, [sorted(own) for own in results])
        self.assertEqual(sorted(result for own in results for result in own), [(0, offset) for offset in range(96)])
        for limit, mebibytes in (1, 1), (2**31 - 1, 7):
            self.wire.send_fetch("t", 0, wait_ms=55000, min_bytes=limit, max_bytes=limit)
            error, end, data = self.wire.receive_fetch()
            self.assertEqual((error, end, len(data) >> 20), (0, 96, mebibytes))

    def test_fetch_waits_as_long_as_it_is_asked_to(self):
        begin = time.monotonic()
        self.wire.send_fetch("t", 0, wait_ms=300)
        self.assertEqual(self.wire.receive_fetch(), (0, 0, b""))
        self.assertGreaterEqual(time.monotonic() - begin, 0.3)

    def test_a_producer_continues_in_a_recreated_topic(self):
        self.assertEqual(self.wire.produce("t", one(b"old", (7, 0, 0))), (0, 0))
        self.daemon.request("DELETE", "topics/kafka/t", "{}")
        self.daemon.post("topics", name="kafka/t")
        wait_for(lambda: self.wire.produce("t", one(b"new", (7, 0, 1))) == (0, 0), "the retries")
        self.assertEqual(self.values(), ["new"])

    def test_a_search_by_time_in_a_purged_topic_finds_nothing(self):
        self.wire.produce("t", one(b"v"))
        self.assertEqual(self.wire.list_offset("t", 0), (0, 1000, 0))
        self.daemon.post("topics/kafka/t/purge")
        self.assertEqual([self.wire.list_offset("t", wanted) for wanted in (0, -3)], [(0, -1, -1)] * 2)

    def test_the_highest_timestamp_follows_deleted_records(self):
        for timestamp in 900, 100, 500, 300:
            self.wire.produce("t", batch(records([b"v"]), 1, timestamp=timestamp))
        self.assertEqual(self.wire.list_offset("t", -3), (0, 900, 0))
        deleted = self.wire.call(21, 0, struct.pack(">i", 1) + string("t") + struct.pack(">iiqi", 1, 0, 1, 30000))
        deleted.take("i")
        self.assertEqual(deleted.only_partition("qh"), (1, 0))
        self.assertEqual([self.wire.list_offset("t", wanted) for wanted in (-3, -2, 400, 600)], [(0, 500, 2), (0, -1, 1), (0, 500, 2), (0, -1, -1)])

    def test_a_consumer_reaches_the_end_across_a_gap(self):
        self.daemon.post("topics", name="kafka/fast", enforce_fsync=False)
        self.wire.produce("fast", one(b"v"))
        self.daemon.kill()
        for witness in (self.daemon.root / "run").rglob("*"):  # as after a power loss
            if witness.is_file():
                witness.unlink()
        self.daemon.start()
        wait_for(lambda: self.daemon.get("topics/kafka/fast")["partitions"][0]["next_offset"] > 9, "the gap")
        self.assertEqual(self.connect().list_offset("fast", -1)[2], 1)
        for start in "0", "1", "9":
            self.assertEqual(kcat(bootstrap(self.daemon), "-C", "-t", "fast", "-e", "-o", start).split(), ["v"][int(start):])

    def test_a_thousand_idle_connections_cost_little_memory(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        self.daemon.stop()
        self.daemon.prefix = ["env", "ASAN_OPTIONS=quarantine_size_mb=0"]
        self.daemon.start()

        def resident_kib():
            return int(Path(f"/proc/{self.daemon.process.pid}/statm").read_text().split()[1]) * resource.getpagesize() // 1024
        self.connect().call(18, 0, b"")
        before = resident_kib()
        with contextlib.ExitStack() as connections:
            for _ in range(1000):
                connections.enter_context(Wire(self.daemon.port("kafka"))).call(18, 0, b"")
            print(f"1000 idle connections: {resident_kib() - before} KiB")
            self.assertLess(resident_kib() - before, 32 << 10)  # a sanitizer build needs about 18 MiB


if __name__ == "__main__":
    main()
