# SPDX-License-Identifier: Apache-2.0
"""Faults of a connector's resources raise one alert in a real Prometheus, also during a pause, and the cure ends it."""
import unittest

from tests.servers.prometheus.prometheus import Prometheus, start_server
from tests.support.certificates import write_certificate
from tests.support.clock import WallClock
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector, connector_file
from tests.support.daemon import Daemon
from tests.support.ports import reserve_port
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

DAY = 86_400


class Resources(unittest.TestCase):
    def test_a_paused_source_alerts_while_its_slot_retains_wal(self) -> None:
        postgres = self.enterContext(Postgres(max_wal_size="32MB", min_wal_size="32MB"))
        postgres.sql("postgres", "CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE other (v text); INSERT INTO t VALUES (1)")
        source = connector_file("cdc", "postgres_cdc_source", 'topic = "t"', connection=postgres.uri("postgres"), tables=["public.t"], whole_transactions=True)
        daemon = self.enterContext(Daemon(BUILD, {"cdc": source}))
        prometheus = start_server(self, Prometheus, daemon.start())
        prometheus.wait_for_series('sluice_connector_tables{state="streaming"} == 1')
        prometheus.wait_for_alerts({"cdc": "healthy"})

        daemon.cli("connector", "pause", "cdc")
        prometheus.wait_for_series('sluice_plugin_value{name="slot_retained_bytes"}')
        prometheus.wait_for_alerts({"cdc": "inactive"})
        postgres.sql("postgres", "INSERT INTO other SELECT repeat('x', 1000) FROM generate_series(1, 50000)")
        prometheus.wait_for_alerts({"cdc": "warning"}, ("SluiceResourceWarning", "cdc"))
        prometheus.wait_for_series('sluice_plugin_value{name="slot_lag_bytes"} > 50e6')
        self.assertRegex(daemon.output("status"), r"slot sluice_cdc retains \d+ MiB")

        daemon.cli("connector", "resume", "cdc")
        prometheus.wait_for_alerts({"cdc": "healthy"})

        daemon.cli("connector", "pause", "cdc")
        prometheus.wait_for_alerts({"cdc": "inactive"})
        postgres.sql("postgres", "ALTER SYSTEM SET max_slot_wal_keep_size = '16MB'")
        postgres.sql("postgres", "SELECT pg_reload_conf(); INSERT INTO other SELECT repeat('x', 1000) FROM generate_series(1, 50000)")
        postgres.sql("postgres", "CHECKPOINT")
        prometheus.wait_for_alerts({"cdc": "failing"}, ("SluiceResourceFailed", "cdc"))

    def test_a_certificate_alerts_before_and_after_its_expiry(self) -> None:
        tls = 'tls = { cert_file = "../hook.pem", key_file = "../hook.key" }'
        daemon = self.enterContext(Daemon(BUILD, {"hook": connector("hook", "webhook_source", "s/t", config=f"port = {reserve_port()}\n{tls}")}))
        clock, pair = WallClock(daemon), (daemon.root / "hook.pem", daemon.root / "hook.key")
        write_certificate(*pair, "hook", "-days", "90")
        prometheus = start_server(self, Prometheus, daemon.start())
        prometheus.wait_for_alerts({"hook": "healthy"})
        clock.set(69 * DAY)
        prometheus.wait_for_alerts({"hook": "warning"}, ("SluiceResourceWarning", "hook"))
        clock.set(91 * DAY)
        prometheus.wait_for_alerts({"hook": "failing"}, ("SluiceResourceFailed", "hook"))
        write_certificate(*pair, "hook", "-days", "400")
        prometheus.wait_for_alerts({"hook": "healthy"})

    def test_a_deleted_sqlite_file_alerts_until_it_is_acknowledged(self) -> None:
        daemon = self.enterContext(Daemon(BUILD, {"out": connector("out", "sqlite_sink", "s/t", config='path = "../out.db"\ntable = "t"')}))
        prometheus = start_server(self, Prometheus, daemon.start())
        prometheus.wait_for_alerts({"out": "healthy"})
        (daemon.root / "out.db").unlink()
        prometheus.wait_for_alerts({"out": "warning"}, ("SluiceResourceWarning", "out"))
        daemon.post("topics/s/t/records", payload='{"id": 1}')
        wait_for(lambda: daemon.delivered("out") == 1, "a row in the new file")
        prometheus.wait_for_alerts({"out": "warning"}, ("SluiceConnectorWarning", "out"))
        daemon.cli("connector", "acknowledge", "out")
        prometheus.wait_for_alerts({"out": "healthy"})


if __name__ == "__main__":
    main()
