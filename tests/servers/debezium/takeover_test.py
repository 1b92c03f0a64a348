# SPDX-License-Identifier: Apache-2.0
"""Sluice continues where a Debezium connector has stopped, as docs/guides/debezium.md describes."""
import unittest

from tests.servers.debezium.capture import Capture
from tests.servers.debezium.databases import MysqlDatabase, PostgresDatabase
from tests.servers.debezium.engine import Engine
from tests.support.command_line import main
from tests.support.waiting import wait_for

BULK = range(3, 5000)


class Takeover(unittest.TestCase):
    def check(self, database_type, position):
        database = database_type("CREATE TABLE orders (id serial PRIMARY KEY, total decimal(8,2)); INSERT INTO orders VALUES (1, 1)")
        topic, properties = database.topic("orders"), database.properties()
        # Small batches let Debezium stop in the middle of the large transaction.
        engine = self.enterContext(Engine({"old": properties | {"max.batch.size": "1", "max.queue.size": "2", "poll.interval.ms": "10"}}))
        engine.wait_for("old", topic, 1)
        database.sql("INSERT INTO orders VALUES (2, 1); INSERT INTO orders VALUES " + ", ".join(f"({n}, 1)" for n in BULK))
        engine.wait_for("old", topic, 20)
        engine.stop()
        theirs = engine.records("old", topic)
        print(f"Debezium stopped after {len(theirs)} events at {engine.stored_offset('old')}")
        database.sql("UPDATE orders SET total = 2 WHERE id = 1")

        capture = self.enterContext(Capture(database, snapshot=False, **position(properties, engine.stored_offset("old"))))
        capture.start().streaming()
        capture.records("orders", 1)
        capture.stop()
        capture.restart(snapshot=True)
        database.sql("DELETE FROM orders WHERE id = 2")
        ours = wait_for(lambda: (found := capture.records("orders", 3))[-1].value is None and found, "the tombstone")
        self.assertEqual([record.key for record in ours[-3:-1]], [record.key for record in theirs[:2]])
        self.assertEqual(ours[0].value["schema"], theirs[0].value["schema"])
        history = [("r", 1), ("c", 2), *(("c", n) for n in BULK), ("u", 1), ("d", 2)]
        old, new = ([(r.event["op"], (r.event["after"] or r.event["before"])["id"]) for r in side] for side in (theirs, ours[:-1]))
        self.assertEqual(old, history[:len(old)])
        self.assertEqual(new, history[1:][-len(new):])
        self.assertGreaterEqual(len(old) + len(new), len(history))
        self.assertEqual(capture.status("capture")["conditions"], [])

    def test_postgres_continues_from_the_slot(self):
        self.check(PostgresDatabase, lambda properties, _: {"slot": properties["slot.name"]})

    def test_mysql_continues_from_the_stored_gtids(self):
        self.check(MysqlDatabase, lambda _, offset: {"start_position": offset["gtids"]})


if __name__ == "__main__":
    main()
