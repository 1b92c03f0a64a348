# SPDX-License-Identifier: Apache-2.0
"""Counts the round trips in which each connector with a server moves 1,000 records, with its default settings.

The groups are those of recovery_test.py. Usage: BUILD [GROUP...], with sdk/python in PYTHONPATH.
"""
import json
import os
import socket
import unittest

from tests.servers.matrix import destinations as to
from tests.servers.matrix import origins as of
from tests.servers.matrix import recovery_test
from tests.servers.matrix.proxied_job import PATIENCE, ROW_BYTES, ProxiedJob
from tests.support.catalogue import run
from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.faulty_proxy import FaultyProxy
from tests.support.waiting import wait_for

RECORDS = 1000
TRIPS_MAX = 200  # leaves room for the polls and small batches of a slow machine
ROUND_TRIP_MS = 20

COLUMNS = "id int PRIMARY KEY, n int, body text"
MIRRORED = f"""CREATE TABLE orders ({COLUMNS}); CREATE TABLE stock ({COLUMNS}); CREATE TABLE pages ({COLUMNS}, tags jsonb);
    ALTER TABLE pages ALTER body SET STORAGE EXTERNAL;
    CREATE TABLE notes (id int, n int, price numeric(8, 2) DEFAULT 1.5, at timestamptz DEFAULT now(), body text); ALTER TABLE notes REPLICA IDENTITY FULL;
    INSERT INTO orders SELECT generate_series(1, {RECORDS}), 0, 'a'; INSERT INTO stock TABLE orders; INSERT INTO notes SELECT id, n FROM orders;
    INSERT INTO pages SELECT id, n, repeat(id || ' ab', 600), '{{"a": 1}}' FROM orders;"""
# The statements of transaction `i`. Each changes one row. PostgreSQL leaves the unchanged `body` of `pages` out of an update.
CHANGES = {
    "mixed changes": ["UPDATE orders SET n = 1 WHERE id = i", "INSERT INTO stock VALUES (-i, 0, 'new')", "UPDATE orders SET n = i WHERE id = 999",
                      "DELETE FROM stock WHERE id = CASE i % 2 WHEN 0 THEN i ELSE -i END"],
    "new keys": ["UPDATE orders SET id = -id WHERE id = i"],
    "partial updates": ["UPDATE pages SET n = 1, tags = '{\"b\": 2}' WHERE id = i", "UPDATE pages SET n = i + 1 WHERE id = i / 2 + 1"],
    "changes without a key": ["UPDATE notes SET n = 1 WHERE id = i", "DELETE FROM notes WHERE id = 500 + i", "INSERT INTO notes VALUES (-i)",
                              "UPDATE notes SET n = i WHERE id = -1"],
}


class MirroredTables(of.PostgresChanges):
    prelude = MIRRORED


class HttpInJob(to.Http):
    """Has the settings that a job file derives from the address. Connector files keep their released default, a request for each record."""

    def addresses(self):
        job = self.daemon.root / "derived.toml"
        job.write_text("edition = 3\n" + job_section("source", "random_source") + job_section("sink", "http_sink", **super().addresses()))
        ends = [entry["definition"] for entry in json.loads(run(self.daemon.program, "check", job, "--expand", "--json"))["expansion"]]
        job.unlink()
        return next(end["plugin_config"] for end in ends if end["type"] == "sink")


class TripsCase(unittest.TestCase):
    def check(self, job, what, send, has_arrived):
        proxy, delivered = job.proxy, job.daemon.delivered(job.keys["sink"])
        with proxy.lock:
            proxy.round_trip_ms, proxy.trips, proxy.forwarded = ROUND_TRIP_MS, 0, 0
        send()
        wait_for(lambda: proxy.trips > TRIPS_MAX or job.daemon.delivered(job.keys["sink"]) >= delivered + RECORDS, what, PATIENCE, 0.1)
        proxy.round_trip_ms, trips = 0, proxy.trips
        has_arrived()
        print(f"{what}: {trips} round trips", flush=True)
        self.assertLessEqual(trips, TRIPS_MAX, f"{what} took about {proxy.trips} round trips")

    def count_records(self, row):
        job_class = recovery_test.KafkaJob if row.plugin.startswith("kafka") else ProxiedJob
        job = job_class(self, row.origin, HttpInJob if row.destination is to.Http else row.destination, row.plugin.rpartition("_")[2])
        job.send(20)
        job.expect_rows(row.may_repeat)
        self.check(job, f"{RECORDS} records", lambda: job.send(RECORDS), lambda: job.expect_rows(row.may_repeat))
        self.assertGreaterEqual(job.proxy.forwarded, RECORDS * ROW_BYTES, "the records have bypassed the proxy")

    def count_document_updates(self):
        job = ProxiedJob(self, of.MongodbTables, to.Postgres, "source")
        job.send(RECORDS)
        job.expect_rows()
        job.sent = [(key, "new") for key, _ in job.sent]
        self.check(job, f"{RECORDS} updates", lambda: job.origin.collection.update_many({}, {"$set": {"text": "new"}}), job.expect_rows)

    def count_changes(self, row):
        job = ProxiedJob(self, MirroredTables, row.destination, "sink")
        client = job.destination.client

        def has_arrived():
            for name, table in of.source_server("postgres").read(job.origin.name).items():
                def is_equal(name=name, table=table):
                    copy = min((found for found in client.tables() if found.split(".")[-1] == name), key=len)
                    return not table.difference(list(client.rows(copy)))

                if table.rows:
                    wait_for(is_equal, f"an equal table {name}", PATIENCE, 1, tolerate=(ValueError, RuntimeError))

        has_arrived()
        for what, statements in CHANGES.items():
            script = f"DO $$ BEGIN FOR i IN 1..{RECORDS // len(statements)} LOOP {'; '.join(statements)}; COMMIT; END LOOP; END $$"
            with self.subTest(what):
                self.check(job, f"{RECORDS} {what}", lambda script=script: job.origin.sql(script), has_arrived)


def group_class(group, rows):
    tests = {f"test_{row.plugin}_with_{row.origin.__name__}": lambda self, row=row: self.count_records(row) for row in rows}
    mirrors = [row for row in rows if row.plugin.endswith("_sink") and row.origin.routes and issubclass(row.destination, to.Postgres)]
    tests |= {f"test_{row.plugin}_with_each_kind_of_change": lambda self, row=row: self.count_changes(row) for row in mirrors}
    if group == "mongodb":
        tests["test_mongodb_source_with_updates"] = TripsCase.count_document_updates
    return type(group, (TripsCase,), tests)


class Coverage(recovery_test.Coverage):
    def test_every_group_is_a_ctest_test(self):
        registered = (BUILD / "tests/servers/matrix/CTestTestfile.cmake").read_text()
        self.assertEqual([group for group in recovery_test.GROUPS if f"RoundTrips.{group}" not in registered], [])

    def test_the_proxy_counts_waits_and_not_requests(self):
        with FaultyProxy(1) as proxy, socket.create_server(("127.0.0.1", 0)) as listener:
            client = self.enterContext(socket.create_connection(("127.0.0.1", proxy.route(listener.getsockname()[1])), PATIENCE))
            server = self.enterContext(listener.accept()[0])
            for sender, receiver in ([(client, server)] * 3 + [(server, client)] * 3) * 5:
                sender.sendall(b"x")
                receiver.recv(1)
            self.assertEqual(proxy.trips, 5)


globals().update({name: group_class(name, rows) for name, rows in recovery_test.GROUPS.items()})

if __name__ == "__main__":
    os.environ["SLUICE__HTTP__ADDRESS"] = "127.0.0.1:0"
    main()
