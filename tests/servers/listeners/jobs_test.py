# SPDX-License-Identifier: Apache-2.0
"""A short job for each listener keeps the time, origin and types of its events, as SQLite's own queries show. Usage: jobs_test.py BUILD_DIR"""
import json
import sqlite3
import unittest
from contextlib import closing

from tests.servers.listeners import clients
from tests.support.catalogue import ndjson
from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

TIME = "2023-11-14T22:13:20.250Z"
EVENTS = [{"message": "paid", "zip": "01067", "status": 200, "price": 10.0, "user": {"id": 7}},
          {"message": "failed", "zip": "10115", "status": 503, "price": 19.99, "user": {"id": 8}, "tag": "own", "source_ip": "192.0.2.1"}]


class Jobs(unittest.TestCase):
    def start(self, plugin):
        self.daemon, self.port = self.enterContext(Daemon(BUILD)), reserve_port()
        self.database = self.daemon.root / "logs.db"
        self.daemon.deploy("logs", "edition = 4\n" + job_section("source", plugin, port=self.port) +
                           job_section("sink", "sqlite_sink", path=str(self.database)))
        self.daemon.start()
        wait_for(lambda: self.daemon.status("logs_source")["state"] == "running", "the listener")

    def query(self, sql):
        with closing(sqlite3.connect(self.database)) as connection:
            return connection.execute(sql).fetchall()

    def check_events(self, count=2):
        wait_for(lambda: self.daemon.delivered("logs_sink") == count, "the rows")
        self.assertEqual(self.query("SELECT zip, status + 1, price, user ->> 'id', strftime('%Y-%m-%dT%H:%M:%fZ', timestamp), "
                                    "coalesce(origin_source_ip, source_ip) FROM logs WHERE status >= 200 ORDER BY status"),
                         [("01067", 201, 10.0, 7, TIME, "127.0.0.1"), ("10115", 504, 19.99, 8, TIME, "127.0.0.1")])
        self.assertEqual([self.daemon.status(key)["conditions"] for key in ("logs_source", "logs_sink")], [[], []])

    def test_lines(self):
        self.start("lines_source")
        with clients.connect(self.port) as connection:
            connection.sendall(ndjson({"@timestamp": TIME} | event for event in EVENTS).encode() + b"<13>plain text\n")
        self.check_events(3)
        self.assertEqual(self.query("SELECT message, source_ip FROM logs WHERE status IS NULL"), [("<13>plain text", "127.0.0.1")])

    def test_beats(self):
        self.start("beats_source")
        clients.send_beats(self.port, [{"@timestamp": TIME, "@metadata": {"beat": "filebeat"}} | event for event in EVENTS])
        self.check_events()

    def test_forward(self):
        self.start("forward_source")
        clients.send_fluent(self.port, "shop.web", [(1_700_000_000.25, event) for event in EVENTS])
        self.check_events()
        self.assertEqual(self.query("SELECT tag, origin_tag FROM logs ORDER BY status"), [("shop.web", None), ("own", "shop.web")])

    def test_a_preview_shows_the_origin_that_a_run_adds(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.daemon.write("sample.json", json.dumps(EVENTS[0]) + "\n")
        for plugin in ("lines_source", "beats_source", "forward_source"):
            with self.subTest(plugin):
                self.daemon.deploy("logs", "edition = 4\n" + job_section("source", plugin, port=1) + job_section("sink", "stdout_sink"))
                self.assertIn("<source_ip>", self.daemon.cli("preview", "logs", "--input", self.daemon.root / "sample.json"))


if __name__ == "__main__":
    main()
