# SPDX-License-Identifier: Apache-2.0
"""What counts, one-off jobs, dumps and delayed requests make of open and aborted Kafka transactions."""
import json
import re
import struct
import subprocess
import unittest

from confluent_kafka import TopicPartition

from tests.integration.kafka_groups.transacting import Writer, committed_values, consumer
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap
from tests.support.kafka_wire import Wire, string
from tests.support.waiting import wait_for

TOPIC = "shop.orders"
API_VERSIONS, END_TXN, DESCRIBE_TRANSACTIONS = 18, 26, 65


def log_dump(*arguments):
    return subprocess.run([BUILD / "bin/sluice", "log", "dump", *arguments], capture_output=True, text=True, check=False)


class WithTopic(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        self.daemon.cli("topic", "create", "shop/orders", "--segment-bytes", "1MiB", "--compression", "none")
        self.writer = Writer(bootstrap(self.daemon), "t", transaction_timeout_ms=600_000)

    def append(self, *payloads):
        self.daemon.request("POST", "topics/shop/orders/records", "\n".join(json.dumps({"payload": payload}) for payload in payloads))

    def add_sink(self):
        self.daemon.deploy("out", connector("out", "file_sink", "shop/orders", config=f'path = "{self.daemon.root}/out.txt"\nformat = "raw"'))
        self.daemon.command("reload")
        wait_for(lambda: self.daemon.status("out")["partitions"], "the sink's assignment")

    def written(self):
        return self.daemon.read("out.txt").split() if (self.daemon.root / "out.txt").exists() else []


class OpenTransaction(WithTopic):
    def setUp(self):
        super().setUp()
        self.add_sink()
        self.append("a")
        self.writer.begin(TOPIC, "X")
        self.append("b", "c")

    def test_a_topic_counts_the_records_behind_it(self):
        partition = self.daemon.get("topics/shop/orders")["partitions"][0]
        self.assertEqual((partition["stable_offset"], partition["next_offset"], partition["records"]), (1, 4, 4))
        (self.daemon.root / "connectors.d/out.toml").unlink()
        self.daemon.command("reload")
        self.assertIn("4 record(s)", self.daemon.output("topic", "delete", "shop/orders"))

    def test_the_lag_and_its_age_grow(self):
        wait_for(lambda: self.daemon.status("out")["partitions"][0]["committed_next"] == 1, "the first record")
        wait_for(lambda: self.daemon.status("out")["partitions"][0]["lag_seconds"] > 2, "the age of the backlog")
        status = self.daemon.status("out")
        self.assertEqual((status["health"], status["partitions"][0]["lag_records"]), ("healthy", 3))
        self.assertIn("forceTerminateTransaction", status["conditions"][0]["hint"])

    def test_latest_and_a_search_stop_at_it(self):
        self.daemon.command("connector", "seek", "out", "--offset", "latest")
        self.assertEqual(self.daemon.get("topics/shop/orders/search?text=b")["high_watermark"], 1)
        self.writer.commit()
        wait_for(lambda: self.written()[-3:] == ["X", "b", "c"], "the whole transaction")

    def test_a_one_off_job_waits_for_it(self):
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.start("--until-drained", "--strict")
        wait_for(lambda: self.daemon.status("out")["partitions"][0]["lag_seconds"] > 3, "the job to wait")
        Writer(bootstrap(self.daemon), "t")
        self.assertEqual(self.daemon.process.wait(60), 0, self.daemon.log_tail())
        self.assertEqual(self.written(), ["a", "b", "c"])


class DeletedMarkers(WithTopic):
    def purge_and_restart(self):
        self.daemon.command("topic", "purge", "shop/orders", "--yes")
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.start()

    def test_a_group_before_a_marker_has_no_lag_and_misses_nothing(self):
        self.writer.begin(TOPIC, "a").commit()
        self.daemon.post("groups/billing/reset", topic="shop/orders", offset=1)
        self.assertEqual(self.daemon.get("groups/billing")["partitions"][0]["lag_records"], 0)
        self.purge_and_restart()
        self.append("b")
        reader = consumer(bootstrap(self.daemon), group="billing")
        self.addCleanup(reader.close)
        reader.assign([TopicPartition(TOPIC, 0)])
        self.assertEqual(wait_for(lambda: reader.poll(0.1), "the next record").value(), b"b")
        self.assertEqual(self.daemon.get("groups/billing")["partitions"][0]["expired_records"], 0)
        reader.commit(asynchronous=False)
        self.assertEqual(self.daemon.get("groups/billing")["partitions"][0]["expired_records"], 0)

    def test_a_sink_passes_purged_aborted_records(self):
        self.add_sink()
        self.daemon.command("connector", "pause", "out")
        self.writer.begin(TOPIC, "VWXYZ").abort()
        self.purge_and_restart()
        self.append("a")
        self.daemon.command("connector", "resume", "out")
        wait_for(lambda: self.daemon.delivered("out") == 1, "the next record")
        accounting = self.daemon.status("out")["partitions"][0]["accounting"]
        self.assertEqual((self.written(), accounting["expired"]), (["a"], 0))
        self.assertIn(accounting["gap"], (6, 7))  # a new coordinator can repeat the marker
        self.assertNotIn("not delivered", self.daemon.log())
        self.assertTrue(self.daemon.get("connectors/out/audit")["consistent"])

    def test_a_sink_stops_for_purged_committed_records_and_counts_only_those(self):
        self.add_sink()
        self.daemon.command("connector", "pause", "out")
        self.writer.begin(TOPIC, "XYZ").abort()
        self.writer.begin(TOPIC, "ab").commit()
        self.purge_and_restart()
        self.daemon.command("connector", "resume", "out")
        wait_for(lambda: re.search(r"\b2 records of partition 0 of shop/orders were removed", self.daemon.output("why", "out")), "the error")


class Dump(WithTopic):
    def back_up(self):
        """Returns the partition's directory in the backup."""
        self.daemon.command("backup", self.daemon.root / "backup")
        group = self.daemon.get("topics/shop/orders")["partitions"][0]["group"]
        return next(self.daemon.root.glob(f"backup/groups/{group}-*"))

    def dump(self, path):
        """Returns the first letter of each payload, and the warnings."""
        done = log_dump(path, "--records")
        self.assertEqual(done.returncode, 0, done.stderr)
        return "".join(json.loads(line)["payload"][0] for line in done.stdout.splitlines()), done.stderr

    def test_prints_committed_records_and_reports_open_ones(self):
        other = Writer(bootstrap(self.daemon), "other")
        self.writer.begin(TOPIC, "a").commit()
        self.writer.begin(TOPIC, "X")
        other.begin(TOPIC, "b").commit()
        self.writer.abort()
        self.writer.begin(TOPIC, "c").commit()
        other.begin(TOPIC, "YZ")
        self.append("d")
        letters, warnings = self.dump(self.back_up())
        self.assertEqual(letters, "abcd")
        self.assertIn("left out 2 record(s)", warnings)

    def test_one_file_needs_neither_the_begin_nor_the_end(self):
        self.writer.begin(TOPIC, [letter * 700_000 for letter in "abcde"]).commit()
        self.writer.begin(TOPIC, [letter * 700_000 for letter in "VWXYZ"]).abort()
        dumps = [self.dump(path) for path in sorted(self.back_up().glob("*.log"))]
        self.assertGreater(len(dumps), 4)
        self.assertEqual(["".join(texts) for texts in zip(*dumps, strict=True)], ["abcde", ""])

    def test_a_repeated_begin_keeps_the_records_before_it(self):
        self.writer.begin(TOPIC, [letter * 700_000 for letter in "abcde"])
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml").replace(LISTENER, LISTENER.replace(":0", f":{self.daemon.port('kafka')}")))
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.start()
        self.writer.commit()
        self.assertEqual("".join(self.dump(path)[0] for path in sorted(self.back_up().glob("*.log"))), "abcde")

    def test_records_whose_begin_and_end_are_lost_do_not_join_the_next_transaction(self):
        self.writer.begin(TOPIC, [letter * 700_000 for letter in "XYZ"]).abort()
        self.writer.begin(TOPIC, "a").commit()
        first, *_, last = sorted((directory := self.back_up()).glob("*.log"))
        entries = [json.loads(line) for line in log_dump(last, "--json").stdout.splitlines()][:-1]
        start, _, end = next(entries[i:i + 3] for i, entry in enumerate(entries) if "end" in entry["kind"])
        with last.open("r+b") as file:
            file.seek(start["position"])
            file.write(b"\xff" * (end["position"] - start["position"]))
        first.unlink()
        done = log_dump(directory, "--records")
        self.assertEqual((done.returncode, [json.loads(line)["payload"][0] for line in done.stdout.splitlines()]), (1, ["a"]))
        self.assertIn("left out", done.stderr)


class DelayedRequest(unittest.TestCase):
    def test_a_commit_on_an_older_connection_does_not_end_the_next_transaction(self):
        daemon = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        daemon.post("topics", name="shop/orders")
        abandoned = self.enterContext(Wire(daemon.port("kafka")))
        abandoned.call(API_VERSIONS, 0, b"")
        writer = Writer(bootstrap(daemon), "t")
        writer.begin(TOPIC, "a").commit()
        writer.begin(TOPIC, "X")
        described = abandoned.call(DESCRIBE_TRANSACTIONS, 0, b"\0\2\2t\0").rest
        producer = described.partition(b"Ongoing")[2][struct.calcsize(">iq"):][:struct.calcsize(">qh")]
        abandoned.send(END_TXN, 1, string("t") + producer + b"\1")
        self.assertTrue(abandoned.is_closed())
        writer.abort()
        self.assertEqual(committed_values(bootstrap(daemon), TOPIC), ["a"])
        self.assertNotIn("closed the connection", daemon.log())


if __name__ == "__main__":
    main()
