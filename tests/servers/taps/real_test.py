# SPDX-License-Identifier: Apache-2.0
"""Real Singer taps and Airbyte sources read local data, resume after kill -9, and load PostgreSQL. Run install.sh first."""
import json
import os
import signal
import tempfile
import unittest
import urllib.parse
from pathlib import Path

from tests.integration.taps import singer_test as singer
from tests.integration.taps.tap_fixture import Job, Tap, mirror_file, tap_file
from tests.servers.mysql.adapter import Server as MariaDb
from tests.support.catalogue import PASSWORD
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import wait_for

TAPS = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice/taps"  # also named in install.sh
EXACT = "12345678901234567890.123456789"
DAYS = [f"2024-01-{day:02}" for day in range(1, 21)]
PER_DAY = 300


class Orders(QuietHandler):
    def do_GET(self):
        day = urllib.parse.parse_qs(urllib.parse.urlsplit(self.path).query)["day"][0]
        rows = [{"id": DAYS.index(day) * PER_DAY + i + 1, "day": day, "text": "x" * 500} for i in range(PER_DAY if day in DAYS else 0)]
        body = json.dumps(rows).encode()
        self.send_response(200 if self.headers["Authorization"] == "Bearer orders-token" else 401)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def manifest(url):
    requester = {"type": "HttpRequester", "url_base": url, "path": "/orders",
                 "authenticator": {"type": "BearerAuthenticator", "api_token": "{{ config.token }}"}}
    # The CDK requests no slice that starts at end_datetime, so the end lies after the last day.
    cursor = {"type": "DatetimeBasedCursor", "cursor_field": "day", "datetime_format": "%Y-%m-%d", "start_datetime": DAYS[0],
              "end_datetime": "2024-01-21", "step": "P1D", "cursor_granularity": "P1D",
              "start_time_option": {"type": "RequestOption", "inject_into": "request_parameter", "field_name": "day"}}
    stream = {"type": "DeclarativeStream", "name": "orders", "primary_key": "id", "incremental_sync": cursor,
              "schema_loader": {"type": "InlineSchemaLoader", "schema": {"type": "object", "properties": {"id": {"type": "integer"}}}},
              "retriever": {"type": "SimpleRetriever", "requester": requester,
                            "record_selector": {"type": "RecordSelector", "extractor": {"type": "DpathExtractor", "field_path": []}}}}
    return {"version": "6.0.0", "type": "DeclarativeSource", "check": {"type": "CheckStream", "stream_names": ["orders"]}, "streams": [stream],
            "spec": {"type": "Spec", "connection_specification": {"type": "object", "properties": {}}}}


class RealTaps(unittest.TestCase):
    def loader(self, target, plugin, program, **settings):
        """Returns a function that runs the job once with a config. It loads the schema `tap` of `target`."""
        daemon = self.enterContext(Daemon(BUILD, {"tap_out": mirror_file("tap", target)}))

        def load(config):
            daemon.deploy("tap", tap_file("tap", plugin, command=[str(TAPS / program)], config=json.dumps(config), records="changes",
                                          max_failed_runs=1, **settings))
            job = Job(daemon.start(), "tap")
            wait_for(lambda: job.why()["last_error"] or "source.run_finished" in job.conditions(), "the run", seconds=300)
            self.assertEqual((list(job.conditions()), job.delivered()), (["source.run_finished"], {}), daemon.log_tail())
            daemon.stop()

        return load

    def test_meltano_postgres_loads_a_warehouse(self):
        server = self.enterContext(Postgres())
        server.sql("postgres", f"""
            CREATE TABLE orders (id int PRIMARY KEY, price numeric, at timestamptz, day date, note text, paid boolean, u uuid, doc jsonb);
            INSERT INTO orders SELECT i, {EXACT}, '2024-01-01 12:00:00.5+02', '1950-01-01', 'é' || i, i > 2, md5(i::text)::uuid, '{{"a": [1]}}'
              FROM generate_series(1, 500) i;
            CREATE TABLE visits AS SELECT i % 3 AS page FROM generate_series(1, 9) i;
            CREATE TABLE events (id int PRIMARY KEY, n int); INSERT INTO events VALUES (1, 1);
            CREATE TABLE emptied (id int PRIMARY KEY); INSERT INTO emptied VALUES (1)""")
        load = self.loader(server, "singer_source", "meltano/bin/tap-postgres", secrets={"password": server.env["PGPASSWORD"]},
                           select=["public-*"], cursor_fields={"public-events": "id"})
        for change in ("", """DELETE FROM orders WHERE id % 7 = 0; UPDATE orders SET note = NULL WHERE id < 9; ALTER TABLE orders ADD n int DEFAULT 4;
                              DELETE FROM visits WHERE page = 1; INSERT INTO events VALUES (2, 2); DELETE FROM emptied"""):
            server.sql("postgres", change)
            load({"host": "127.0.0.1", "port": int(server.env["PGPORT"]), "user": "postgres", "database": "postgres", "filter_schemas": ["public"]})
            for table in ("orders", "visits", "events", "emptied"):
                query = "SELECT to_jsonb(t) FROM {} t ORDER BY 1"
                self.assertEqual(server.sql("postgres", query.format(f'tap."public-{table}"')), server.sql("postgres", query.format(table)))

    def test_faker_loads_a_warehouse(self):
        target = self.enterContext(Postgres())
        load = self.loader(target, "airbyte_source", "airbyte/bin/source-faker", select=["users"], sync_modes={"users": "full_refresh"})
        ages = []
        for count in (30, 20):
            load({"count": count, "seed": count, "parallelism": 1})
            self.assertEqual(target.sql("postgres", "SELECT count(*), pg_typeof(min(created_at)) FROM tap.users"), f"{count}|timestamp with time zone")
            ages.append(target.sql("postgres", "SELECT array_agg(age ORDER BY id) FROM tap.users WHERE id <= 20"))
        self.assertNotEqual(*ages)

    def test_doctor_checks_the_streams_of_a_slow_discovery(self):
        daemon = self.enterContext(Daemon(BUILD))
        Tap(daemon, "slow", "singer_source", [["delay", 16], *singer.catalog(singer.entry("a"))], [[]]).configure(select=["b"])
        self.assertIn("the program offers db-a", daemon.output("doctor"))

    def resumes(self, plugin, program, topic, total, kill_after, config, **settings):
        """Kills the daemon during the first run, which a rate limit slows down. Returns the job and the number of repeated records."""
        daemon = self.enterContext(Daemon(BUILD))
        job = Job(daemon, "tap")
        settings |= {"command": [str(TAPS / program)], "config": json.dumps(config), "max_failed_runs": 1}
        daemon.deploy("tap", tap_file("tap", plugin, "rate_limit = { records_per_second = 2000 }", **settings))
        daemon.start()

        def stored():
            self.assertIsNone(job.why()["last_error"])
            return daemon.status("tap")["source"]["in"]

        wait_for(lambda: stored() > kill_after, "a part of the records", seconds=300, tolerate=(KeyError, TypeError))
        self.assertNotIn("source.run_finished", job.conditions())
        daemon.stop(signal.SIGKILL)
        daemon.deploy("tap", tap_file("tap", plugin, **settings))
        daemon.start()
        wait_for(lambda: stored() and "source.run_finished" in job.conditions(), "the second run", seconds=300, tolerate=(KeyError, TypeError))
        records = job.records(topic)
        self.assertEqual({record["key"] for record in records}, {f'{{"id":{i}}}' for i in range(1, total + 1)})
        self.assertEqual(list(job.conditions()), ["source.run_finished"])
        print(f"{program}: {len(records) - total} of {total} records repeated")
        return job, len(records) - total

    def test_meltano_postgres(self):
        server = self.enterContext(Postgres())
        server.sql("postgres", f"""CREATE TABLE orders (id int PRIMARY KEY, price numeric); CREATE TABLE other (id int);
                                   INSERT INTO orders SELECT generate_series(1, 20000), {EXACT}""")
        job, repeated = self.resumes("singer_source", "meltano/bin/tap-postgres", "public-orders", 20000, 11000,
                                     {"host": "127.0.0.1", "port": int(server.env["PGPORT"]), "user": "postgres", "database": "postgres"},
                                     secrets={"password": server.env["PGPASSWORD"]}, select=["public-orders"], cursor_fields={"public-orders": "id"})
        self.assertLess(repeated, 10000)
        self.assertIn(EXACT, job.records("public-orders")[0]["payload"])
        self.assertEqual(job.records("public-other"), [])

    def test_pipelinewise_mysql(self):
        server = MariaDb(Path(self.enterContext(tempfile.TemporaryDirectory())))
        server.prepare()
        server.start()
        self.addCleanup(server.stop)
        server.provision()
        server.sql(f"""CREATE DATABASE shop; USE shop; CREATE TABLE orders (id INT PRIMARY KEY, price DECIMAL(30, 9));
                       INSERT INTO orders SELECT seq, {EXACT} FROM seq_1_to_12000""")
        job, repeated = self.resumes("singer_source", "pipelinewise/bin/tap-mysql", "shop-orders", 12000, 4000,
                                     {"host": "127.0.0.1", "port": server.port, "user": "sluice", "filter_dbs": "shop"},
                                     secrets={"password": PASSWORD}, cursor_fields={"orders": "id"})
        self.assertLess(repeated, 4000)
        self.assertIn(EXACT, job.records("shop-orders")[0]["payload"])

        target = self.enterContext(Postgres())
        load = self.loader(target, "singer_source", "pipelinewise/bin/tap-mysql", secrets={"password": PASSWORD})
        for change in ("DELETE FROM shop.orders WHERE id > 100", "DELETE FROM shop.orders WHERE id < 10; UPDATE shop.orders SET price = id"):
            server.sql(change)
            load({"host": "127.0.0.1", "port": server.port, "user": "sluice", "filter_dbs": "shop"})
        self.assertEqual(target.sql("postgres", 'SELECT count(*), min(id), bool_and(price = id) FROM tap."shop-orders"'), "91|10|t")

    def test_airbyte_declarative_manifest(self):
        api = QuietServer(Orders)
        self.addCleanup(api.stop)
        _, repeated = self.resumes("airbyte_source", "airbyte/bin/source-declarative-manifest", "orders", len(DAYS) * PER_DAY, 1500,
                                   {"__injected_declarative_manifest": manifest(f"http://127.0.0.1:{api.server.server_port}")},
                                   secrets={"token": "orders-token"})
        self.assertLess(repeated, 1500)

    def test_airbyte_faker(self):
        # This source has no position: each run makes all users again.
        self.resumes("airbyte_source", "airbyte/bin/source-faker", "users", 6000, 500, {"count": 6000, "seed": 1, "parallelism": 1},
                     select=["users"])


if __name__ == "__main__":
    main()
