# SPDX-License-Identifier: Apache-2.0
"""`sluice import kafka`, with a second daemon as the old cluster. tests/servers/kafka_clients/import_test.py uses Kafka."""
import shutil
import unittest

from tests.integration.kafka_import.clusters import Follower, Side, run_import
from tests.integration.kafka_groups.clients import Member, poll_until
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.imported_holes import import_holes
from tests.support.kafka_listener import LISTENER, bootstrap
from tests.support.kafka_wire import Wire
from tests.support.waiting import wait_for

MARKER_BYTES, CONTROL_BATCH = 78, 0x30
FOREVER = {"retention.ms": "-1"}
ODD_RECORDS = [
    {"key": None, "value": None, "timestamp": 5},
    {"key": b"", "value": b"", "timestamp": 1_700_000_000_000},
    {"key": b"\xff\x00", "value": b"x" * 900_000, "timestamp": 3, "headers": [("a", None), ("a", b""), ("ü", b"\x00")]},
]


class Import(unittest.TestCase):
    def setUp(self):
        self.old_daemon = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        self.daemon = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        self.old, self.new = Side(bootstrap(self.old_daemon)), Side(bootstrap(self.daemon))

    def assert_fails(self, name, text, *words):
        code, report = run_import(self.daemon, self.old, *words)
        self.assertEqual((code, report[name]["result"]), (1, "failed"), report)
        self.assertIn(text, report[name]["problems"][0])
        return report

    def test_a_sink_drains_a_topic_whose_batches_skip_offsets(self):
        import_holes(self.daemon, sparse=3000)
        self.daemon.deploy("live", connector("live", "null_sink", "kafka/sparse"))
        self.daemon.command("reload")
        wait_for(lambda: self.daemon.delivered("live") == 3000, "the sink")
        status = self.daemon.status("live")
        partition = status["partitions"][0]
        self.assertEqual((status["conditions"], partition["lag_records"], partition["accounting"]["expired"]), ([], 0, 0))
        self.assertIn("consistent", self.daemon.command("connector", "audit", "live"))
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.deploy("once", connector("once", "null_sink", "kafka/sparse"))
        self.assertIn("0 dead letters", self.daemon.cli("run", "--until-drained", "--strict"))

    def test_copies_topics_records_and_offsets(self):
        self.old.create("shop.orders", 3, FOREVER | {"max.message.bytes": "2000000"})
        self.old.create("_schemas", 1, {"cleanup.policy": "compact"})
        self.old.create("stamped", 1, {"message.timestamp.type": "LogAppendTime"})
        self.old.create("purged")
        self.old.create("skipped")
        self.old.produce("shop.orders", ODD_RECORDS * 6, partition=2)
        self.old.produce("_schemas", [{"key": "k", "value": "v"}])
        for topic in ("stamped", "purged", "skipped"):
            self.old.produce(topic, ["a", "b", "c"])
        self.old_daemon.post("topics/kafka/purged/purge")
        self.old.commit("bill/ing ü", "shop.orders", 7, partition=2, metadata="note")
        self.old.commit("other", "skipped", 1)

        words = ("import", "kafka", "--from", self.old.servers, "--exclude-topic", "sk*")
        self.assertEqual(self.daemon.command(*words), """\
TOPIC        PARTITIONS  RECORDS  RESULT
_schemas              1        1  verified
purged                1        0  verified
shop.orders           3       18  verified
stamped               1        3  verified

GROUP       OFFSETS  RESULT
bill/ing ü        1  verified

topic _schemas: Sluice's built-in schema registry does not read this topic. \
To use that registry, run `sluice import registry --from URL` before the clients switch

Imported and verified 4 topics and 1 group. Clients can switch to Sluice.
""")
        self.assertEqual(self.daemon.run_json(*words)["copied_records"], 0)
        self.assertEqual(self.new.topics(), {"shop.orders": 3, "_schemas": 1, "stamped": 1, "purged": 1})
        for topic in self.new.topics():
            self.assertEqual(self.new.records(topic), self.old.records(topic), topic)
        self.assertEqual(self.new.bounds("purged"), (3, 3))
        self.assertEqual([self.new.config("_schemas", "cleanup.policy"), self.new.config("shop.orders", "max.message.bytes")], ["compact", "2000000"])
        self.assertEqual(self.new.committed("bill/ing ü", "shop.orders", 2), (7, "note"))
        self.assertIn("no topic of the old cluster matches `typo`", self.daemon.cli(*words, "--topic", "typo", code=1))

        # After the switch, another run changes nothing.
        self.new.produce("stamped", ["d"])
        self.new.configure("stamped", {"message.timestamp.type": "LogAppendTime", "retention.ms": "999999999"})
        self.daemon.command(*words)
        self.assertEqual(self.new.config("stamped", "retention.ms"), "999999999")

    def test_keeps_empty_and_long_header_names(self):
        headers = [("", b"empty"), ("n" * 5000, b"long")]
        self.old.produce("events", [{"value": "{}", "headers": headers}])
        self.assertEqual(run_import(self.daemon, self.old)[0], 0)
        self.assertEqual(self.new.records("events")[0][5], headers)
        self.daemon.deploy("drain", connector("drain", "null_sink", "kafka/events"))
        self.daemon.command("reload")
        wait_for(lambda: self.daemon.delivered("drain") == 1, "the sink")

    def test_commands_take_kafka_names_and_the_times_of_imported_records(self):
        def on_day(day):
            return {"value": f"day {day}", "timestamp": (day - 1) * 86_400_000 + 1}
        self.old.produce("shop.orders", map(on_day, (1, 2, 5, 3, 7)))
        self.assertEqual(run_import(self.daemon, self.old)[0], 0)
        self.new.produce("shop.orders", [on_day(1)])  # counts from its arrival
        for day, offset in (3, 2), (6, 4), (9, 5), (1, 0), (2, 1), (10, 5):
            self.daemon.command("group", "reset", "billing", "--topic", "shop.orders", "--time", f"1970-01-{day:02}T00:00:00Z", "--yes")
            self.assertEqual(self.new.committed("billing", "shop.orders")[0], offset, day)
        self.assertIn("day 7", self.daemon.command("consume", "shop.orders"))
        self.daemon.command("group", "delete", "billing", "--topic", "shop.orders", "--yes")
        self.daemon.command("topic", "create", "_events")
        self.assertIn("kafka/_events", self.daemon.command("topic", "describe", "_events"))

    def test_a_topic_ends_after_its_markers_also_after_a_power_loss(self):
        ends = {"committed": 3, "aborted": 5000}
        for topic in ends:
            self.old.produce(topic, "ab")
        self.assertEqual(run_import(self.daemon, self.old)[0], 0)
        for topic, end in ends.items():
            write = {"name": topic, "incarnation": self.daemon.get(f"import/topics/{topic}")["incarnation"], "partition": 0, "offset": 2}
            self.assertEqual(self.daemon.post("import/records", writes=[write | {"next_offset": end}])["errors"], [None])
        self.daemon.kill()
        shutil.rmtree(self.daemon.root / "run")
        new = Side(bootstrap(self.daemon.start()))
        wire = self.enterContext(Wire(self.daemon.port("kafka")))
        for topic, end in ends.items():
            self.assertEqual((new.bounds(topic), [record[4] for record in new.records(topic)]), ((0, end), [b"a", b"b"]))
            for offset in 0, 2, end - 1, end:
                new.commit("readers", topic, offset)
                self.assertEqual(new.committed("readers", topic)[0], offset)
                wire.send_fetch(topic, offset)
                error, high_watermark, data = wire.receive_fetch()
                marker = data[-MARKER_BYTES:]
                self.assertEqual((error, high_watermark), (0, end))
                self.assertEqual(marker and (int.from_bytes(marker[:8]), marker[22]), (end - 1, CONTROL_BATCH) if offset < end else b"")

    def test_follows_changes_and_resumes_after_kills(self):
        self.old.create("events", 1, FOREVER)
        self.old.produce("events", map(str, range(5000)))
        with Follower(self.daemon, self.old) as follower:
            follower.wait_for("Caught up.")
        self.daemon.deploy("drain", connector("drain", "null_sink", "kafka/events"))
        self.daemon.command("reload")
        self.old.produce("events", ["after the kill"])
        with Follower(self.daemon, self.old) as follower:
            follower.wait_for("Caught up.")
            self.old.grow("events", 2)
            self.old.create("later")
            self.old.produce("later", ["new topic"])
            self.old.produce("events", ["new partition"], partition=1)
            for offset in (4000, 10):  # a reset goes backwards
                self.old.commit("readers", "events", offset)
                wait_for(lambda offset=offset: "events" in self.new.topics() and self.new.committed("readers", "events")[0] == offset, "the commit")
            self.old.configure("events", {"retention.ms": "86400000"})
            self.old.produce("events", ["just before the switch"])
            code, report = follower.finish()
            self.assertEqual((code, report["events"]["records"]), (0, 5003), report)
        self.assertEqual(self.new.config("events", "retention.ms"), "86400000")
        for topic in ("events", "later"):
            self.assertEqual(self.new.records(topic), self.old.records(topic))
        wait_for(lambda: self.daemon.delivered("drain") == 5003, "the sink")

    def test_reports_topics_that_differ(self):
        for topic in ("taken", "wider", "recreated", "shortened", "both", "fine"):
            self.old.create(topic)
            self.old.produce(topic, ["a", "b"])
        self.new.create("taken", 1, {"retention.ms": "123456789"})
        self.new.produce("taken", ["mine"])
        self.new.create("wider", 2)
        self.old.produce("emptied", "ab")
        self.old_daemon.post("topics/kafka/emptied/purge")
        self.new.produce("emptied", "xyz")
        self.old.commit("readers", "taken", 1)
        report = self.assert_fails("taken", "another writer")
        self.assertIn("only Sluice has a record at offset 0", report["emptied"]["problems"][0])
        self.assertIn("has 2 in Sluice", report["wider"]["problems"][0])
        self.assertEqual([report[name]["result"] for name in ("readers", "fine")], ["failed", "verified"])
        self.assertEqual([record[4] for record in self.new.records("taken")], [b"mine"])
        self.assertEqual(self.new.config("taken", "retention.ms"), "123456789")

        for topic, values in (("recreated", ["x", "y", "z"]), ("shortened", ["a"])):
            self.old.delete(topic)
            self.old.create(topic)
            self.old.produce(topic, values)
        self.new.produce("both", ["new"])
        self.old.produce("both", ["old"])
        report = self.assert_fails("recreated", "offset 1 differs")
        self.assertIn("recreated or truncated", report["shortened"]["problems"][0])
        self.assertIn("offset 2 differ", report["both"]["problems"][0])
        self.assertEqual(self.new.bounds("recreated"), (0, 2))

        # Deleting the copy is the fix, also while the import follows.
        with Follower(self.daemon, self.old) as follower:
            follower.wait_for("except for the problems above")
            for topic in ("taken", "wider", "recreated", "shortened", "both", "emptied"):
                self.daemon.request("DELETE", f"/api/v1/topics/kafka/{topic}", "{}")
            code, report = follower.finish()
            self.assertEqual(code, 0, report)
        self.assertEqual(self.new.records("recreated"), self.old.records("recreated"))

    def test_never_overwrites_the_progress_of_a_group(self):
        self.old.create("events")
        self.old.produce("events", "abcd")
        self.old.commit("readers", "events", 1)
        with Follower(self.daemon, self.old) as follower:
            follower.wait_for("Caught up.")
            member = Member(self.new.servers, "readers", "events")
            self.addCleanup(member.close)
            poll_until([member], lambda: member.values == list("bcd"), "the unread records")
            self.assertEqual(member.commit(), [])
            code, report = follower.finish()
            self.assertEqual((code, report["readers"]["notes"]), (0, ["it has already continued in Sluice"]))
        self.old.commit("readers", "events", 2)
        self.assert_fails("readers", "is active in Sluice")
        member.close()
        self.assert_fails("readers", "was used in Sluice")
        self.assertEqual(self.new.committed("readers", "events")[0], 4)
        self.assertEqual(run_import(self.daemon, self.old, "--exclude-group", "readers")[0], 0)

        # A consumer that assigns its own partitions never joins its group.
        for offset in (2, 1):
            self.old.commit("assigned", "events", offset)
            self.assertEqual(run_import(self.daemon, self.old, "--group", "assigned")[0], 0)
        self.new.commit("assigned", "events", 2)
        self.old.commit("assigned", "events", 3)
        self.assert_fails("assigned", "was used in Sluice")
        self.assertEqual(self.new.committed("assigned", "events")[0], 2)

    def test_never_destroys_the_copy(self):
        for topic in ("purged", "recreated", "outgrown"):
            self.old.create(topic, 1, FOREVER)
            self.old.produce(topic, "abc")
        self.assertEqual(run_import(self.daemon, self.old)[0], 0)
        for topic in ("recreated", "outgrown"):
            self.old.delete(topic)
            self.old.create(topic, 1, {"retention.ms": "3600000"})
            self.old.produce(topic, "vwxyz")
        for topic in ("purged", "outgrown"):
            self.old_daemon.post(f"topics/kafka/{topic}/purge")
        report = self.assert_fails("recreated", "Check --from")
        self.assertIn("its configs were not updated", report["outgrown"]["notes"][-1])

        other = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        self.old = Side(bootstrap(other))
        self.old.create("purged", 1, {"retention.ms": "3600000"})
        self.assert_fails("purged", "imported from another cluster")
        self.assertIn("names this Sluice itself", self.daemon.cli("import", "kafka", "--from", self.new.servers, code=1))
        for topic in ("purged", "recreated", "outgrown"):
            self.assertEqual(([record[4] for record in self.new.records(topic)], self.new.config(topic, "retention.ms")), ([b"a", b"b", b"c"], "-1"))

    def test_a_follower_notices_a_writer_in_another_partition(self):
        self.old.create("events", 2, FOREVER)
        self.old.produce("events", "a", partition=1)
        with Follower(self.daemon, self.old) as follower:
            follower.wait_for("Caught up.")
            self.new.produce("events", ["switched"])
            self.old.configure("events", {"retention.ms": "3600000"})
            code, report = follower.finish()
        self.assertEqual((code, self.new.config("events", "retention.ms")), (0, "-1"), report)

    def test_reports_records_that_sluice_lost_or_skipped(self):
        for topic in ("purged", "skipping"):
            self.old.create(topic, 1, FOREVER | {"retention.bytes": str(10**12)})
            self.old.produce(topic, "ab")
        self.assertEqual(run_import(self.daemon, self.old)[0], 0)
        self.daemon.post("topics/kafka/purged/purge")
        self.daemon.kill()
        shutil.rmtree(self.daemon.root / "run")  # as after a power loss
        self.daemon.start()
        self.assertEqual(run_import(self.daemon, self.old, "--topic", "skipping")[0], 0)
        self.old.produce("skipping", "c")
        report = self.assert_fails("skipping", "lost power")
        self.assertIn("lacks the record at offset 0", report["purged"]["problems"][0])


if __name__ == "__main__":
    main()
