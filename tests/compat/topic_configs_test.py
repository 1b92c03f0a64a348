# SPDX-License-Identifier: Apache-2.0
"""Topics of release 3522de02 keep their retention rules, before and after `cluster upgrade`. Usage: topic_configs_test.py BUILD"""
import re
import time
import unittest
from pathlib import Path

from tests.compat.sample import extract
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.kafka_configs import DELETE, SET, add_partitions, alter, create, overrides, replace
from tests.support.kafka_listener import LISTENER
from tests.support.kafka_wire import Wire, batch, records
from tests.support.waiting import wait_for

OK = (0, "")
DAY = 86_400_000
OLD_RECORD = batch(records([b"v"]), 1, timestamp=1000)


class ReleasedTopics(unittest.TestCase):
    def test_an_upgrade_and_later_changes_delete_no_record(self):
        daemon = self.enterContext(Daemon(BUILD, settings=LISTENER + 'default_retention = "7d"\n'))
        extract(Path(__file__).parent / "3522de02/data-clean.tar.xz", daemon.root, "--exclude=connectors.d")
        wire = self.enterContext(Wire(daemon.start().port("kafka")))
        self.check_level_two(wire)
        self.assertEqual(re.findall(r"topic config (\S+) of (\S+), which Sluice cannot store", daemon.log()),
                         [("segment.ms", "kafka/before"), ("preallocate", "kafka/sized")])

        daemon.cli("cluster", "upgrade", "--yes")
        # The requests of MirrorMaker's config sync.
        self.assertEqual(alter(wire, "s.z", ("retention.ms", DELETE, None), ("remote.log.delete.on.disable", DELETE, None)), OK)
        self.assertIsNone(daemon.get("topics/s/z")["options"]["retention"]["age_ms"])
        self.assertEqual(alter(wire, "before", ("retention.ms", SET, str(30 * DAY)), ("message.timestamp.type", SET, "CreateTime")), OK)
        self.assertEqual(overrides(wire, "before"), {"retention.ms": str(30 * DAY), "message.timestamp.type": "CreateTime"})
        self.assertEqual(add_partitions(wire, "s.c", 2), OK)
        self.assertEqual(wire.produce("s.z", batch(records([b"v"]), 1, timestamp=int(time.time() * 1000) + DAY))[0], 0)

        self.assertEqual(create(wire, "after", {}), OK)
        self.assertEqual(wire.produce("after", OLD_RECORD)[0], 0)
        wait_for(lambda: wire.list_offset("after", -2)[2] == 1, "retention by record time in a new topic", interval=0.5)
        self.assertEqual([wire.list_offset(topic, -2)[2] for topic in ("before", "s.z")], [0, 0])

        daemon.cli("topic", "configure", "kafka/before", "--record-time", "true", "--yes")
        wait_for(lambda: wire.list_offset("before", -2)[2] == 1, "retention by record time after the operator's choice", interval=0.5)
        self.assertEqual(daemon.stop(), 0)

    def check_level_two(self, wire):
        """Options apply and tuning is accepted, as in the release. What the catalog cannot keep is refused."""
        self.assertEqual(create(wire, "before", {"retention.ms": str(DAY), "segment.ms": "1000"}), OK)
        self.assertEqual(wire.produce("before", OLD_RECORD)[0], 0)
        self.assertEqual(alter(wire, "before", ("retention.ms", SET, str(2 * DAY)), ("min.compaction.lag.ms", SET, "0")), OK)
        self.assertEqual(overrides(wire, "before"), {"retention.ms": str(2 * DAY)})
        self.assertEqual(create(wire, "sized", {"segment.bytes": "2097152", "compression.type": "lz4"}), OK)
        self.assertEqual(replace(wire, "sized", {"retention.ms": str(DAY), "preallocate": "true"}), OK)
        self.assertEqual(overrides(wire, "sized"), {"retention.ms": str(DAY), "segment.bytes": "2097152"})
        for code, message in (create(wire, "lagged", {"min.compaction.lag.ms": "1"}), add_partitions(wire, "s.c", 2),
                              alter(wire, "before", ("message.timestamp.after.max.ms", SET, "1")),
                              alter(wire, "before", ("segment.bytes", SET, "2097152"))):
            self.assertNotEqual(code, 0)
            self.assertIn("sluice cluster upgrade", message)


if __name__ == "__main__":
    main()
