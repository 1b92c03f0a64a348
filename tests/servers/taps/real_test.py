# SPDX-License-Identifier: Apache-2.0
"""Real Singer taps and Airbyte sources read local data, and resume after kill -9. Run install.sh first."""
import json
import os
import signal
import tempfile
import unittest
import urllib.parse
from pathlib import Path

from tests.integration.taps.tap_fixture import Job, tap_file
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
