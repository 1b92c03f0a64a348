# SPDX-License-Identifier: Apache-2.0
"""Jobs that read a RabbitMQ queue into a table, and relay it to an exchange."""
import contextlib
import json
import os
import sqlite3
import time
import unittest
from datetime import datetime
from decimal import Decimal

import pika

from tests.servers.amqp.adapter import Server
from tests.servers.mirror_conformance.servers import shared
from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon

SENT = 1_700_000_000  # 2023-11-14T22:13:20Z
HEADERS = {"text": "Zürich", "digits": "7", "count": 7, "large": 2**40, "flag": True, "none": None, "bytes": b"\xff\x00",
           "price": Decimal("-19.99"), "at": datetime(2024, 1, 2), "table": {"list": [1, "a", {"b": False}]}}
PROPERTIES = {"content_type": "application/json", "content_encoding": "utf-8", "priority": 3, "correlation_id": "c1", "reply_to": "answers",
              "expiration": "3600000", "message_id": "m1", "timestamp": SENT, "type": "order", "app_id": "shop", "headers": HEADERS}


class Jobs(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.daemon, self.name = self.enterContext(Daemon(BUILD)), "t" + os.urandom(6).hex()
        self.server, self.copy = shared(Server), self.name + "_copy"
        for name in self.name, self.copy:
            self.server.add_exchange(name)
            self.server.bind(self.server.declare(name), name, "#")
        self.relay = job_section("sink", "amqp_sink", url=self.server.url + "/%2F", exchange=self.copy)

    def send(self, body, **properties):
        self.server.route(self.name, "orders.eu", body, pika.BasicProperties(**properties))

    def drain(self, sink, source=None, **settings):
        source = source or job_section("source", "amqp_source", url=self.server.url, queue=self.name, **settings)
        self.daemon.deploy(self.name, "edition = 4\n" + source + sink)
        code, _, log = self.daemon.run("run", "--until-drained", "--strict")
        self.assertEqual(code, 0, log)
        self.assertEqual(self.server.status(self.name).message_count, 0)

    def test_a_table_gets_the_routing_key_the_time_and_chosen_headers(self):
        self.send('{"id": 1}', **PROPERTIES)
        self.send('[{"id": 2}, {"id": 3}]', timestamp=SENT * 1000 + 500, message_id="m2")
        origin = {"message_id": "$headers.amqp.message_id", "details": "$headers.table", "price": "$headers.price"}
        self.drain(job_section("sink", "sqlite_sink", path="../out.db", table="orders"), event={"origin": origin})
        with contextlib.closing(sqlite3.connect(self.daemon.root / "out.db")) as database:
            found = database.execute("SELECT id, routing_key, strftime('%Y-%m-%d %H:%M:%f', timestamp), message_id, details ->> '$.list[1]', "
                                     "CAST(price AS REAL) FROM orders ORDER BY id").fetchall()
        self.assertEqual(found, [(1, "orders.eu", "2023-11-14 22:13:20.000", "m1", "a", -19.99),
                                 *((n, "orders.eu", "2023-11-14 22:13:20.500", "m2", None, None) for n in (2, 3))])

    def test_a_relay_keeps_the_whole_message(self):
        messages = [(b'[ {"id": 1}, {"id": 2.50} ]', PROPERTIES), (b"\xff\x00", {"message_id": "m2", "timestamp": SENT * 1000})]
        for body, properties in messages:
            self.send(body, **properties)
        self.drain(self.relay)
        found = [(delivery.routing_key, body, vars(properties)) for delivery, properties, body in self.server.consume(self.copy)]
        self.assertEqual(found, [("orders.eu", body, vars(pika.BasicProperties(delivery_mode=2, **properties))) for body, properties in messages])

    def test_a_relay_neither_routes_by_cc_nor_claims_the_user(self):
        self.send("a", user_id="sluice", headers={"CC": ["other"]})
        self.drain(self.relay)
        [(_, properties, _)] = self.server.consume(self.copy)
        self.assertEqual((properties.user_id, properties.headers), (None, {"amqp.user_id": "sluice"}))

    def test_a_file_becomes_persistent_messages_with_ids(self):
        self.daemon.write("orders.jsonl", '{"region": "eu"}\n{"region": "us"}\n')
        began = int(time.time())
        self.drain(self.relay + 'routing_key = "orders.{field.region}"\n', job_section("source", "file_source", paths=["../orders.jsonl"]))
        messages = self.server.consume(self.copy)
        self.assertEqual([(delivery.routing_key, json.loads(body), properties.delivery_mode) for delivery, properties, body in messages],
                         [(f"orders.{region}", {"region": region}, 2) for region in ("eu", "us")])
        self.assertEqual(len({properties.message_id for _, properties, _ in messages if began <= properties.timestamp <= time.time()}), 2)


if __name__ == "__main__":
    main()
