# SPDX-License-Identifier: Apache-2.0
"""The daemon notices what happens to a connector's certificates, files and other resources."""
import contextlib
import json
import sqlite3
import ssl
import unittest
from pathlib import Path
from typing import Any

from tests.support.certificates import write_certificate
from tests.support.clock import WallClock
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.ports import reserve_port
from tests.support.waiting import happens_within, wait_for

DAY = 86_400
QUOTA = """import pathlib
import sluice

class Settings(sluice.Settings):
    meter: pathlib.Path = sluice.setting("Holds the remaining quota.")
    token: sluice.Secret = sluice.setting("The token.")

class Quota(sluice.ChunkedSink[Settings]):
    detached_actions = [sluice.CHECK_RESOURCES]

    def push(self, batch, records):
        pass

    @classmethod
    def act_detached(cls, settings, context, name, arguments):
        left, report = int(settings.meter.read_text()), sluice.ResourceReport()
        report.set_gauge("quota_left", left)
        if left < 10:
            report.add_condition("quota.low", f"{settings.token.reveal()} has {left} requests left", hint="Buy more.")
        return report.result()
"""
SNAPSHOT = """import pathlib
import sluice

class Settings(sluice.Settings):
    phase: pathlib.Path = sluice.setting("Holds the state of the table.")
    token: sluice.Secret = sluice.setting("The token.")

class Snapshot(sluice.Source[Settings]):
    detached_actions = [sluice.CHECK_RESOURCES]

    def open(self, state):
        self.context.set_table("t", self.settings.phase.read_text())

    def poll(self, writer):
        self.context.set_table("t", self.settings.phase.read_text() or "snapshot")

    def on_result(self, batch_id, stored):
        pass

    @classmethod
    def act_detached(cls, settings, context, name, arguments):
        raise sluice.ConnectorError("snapshot.login", "the token has expired")
"""


def rows(database: Path) -> list[int]:
    with contextlib.closing(sqlite3.connect(f"file:{database}?mode=ro", uri=True)) as reader:
        return [number for number, in reader.execute("SELECT id FROM t ORDER BY id")]


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.daemon = self.enterContext(Daemon(BUILD))
        self.root = self.daemon.root

    def start(self, key: str, text: str) -> None:
        self.daemon.deploy(key, text)
        self.daemon.start()
        wait_for(lambda: self.daemon.serving([key]), key)

    def conditions(self, key: str) -> dict[str, Any]:
        return {condition["code"]: condition for condition in self.daemon.get(f"connectors/{key}/why")["conditions"]}

    def await_conditions(self, key: str, *codes: str) -> None:
        wait_for(lambda: set(self.conditions(key)) == set(codes), f"the conditions {codes}", interval=0.2)


class Certificates(Case):
    def issue(self, name: str, days: int) -> str:
        write_certificate(self.root / f"{name}.pem", self.root / f"{name}.key", name, "-days", str(days))
        return self.daemon.read(f"{name}.pem")

    def test_a_listener_warns_ahead_and_takes_a_renewed_certificate(self) -> None:
        clock, port = WallClock(self.daemon), reserve_port()
        self.issue("hook", 365)
        clock.set(334 * DAY)
        self.start("hook", connector("hook", "webhook_source", "s/t", config=f'port = {port}\ntls = {{ cert_file = "../hook.pem", key_file = "../hook.key" }}'))
        self.assertFalse(happens_within(lambda: self.conditions("hook"), 2))
        clock.set(336 * DAY)
        self.await_conditions("hook", "tls.certificate_expiring")
        self.assertRegex(self.daemon.output("status"), r"hook\.pem expires at 2")
        clock.set(366 * DAY)
        self.await_conditions("hook", "tls.certificate_expired")
        self.assertEqual(self.daemon.status("hook")["health"], "failing")
        self.assertEqual(self.daemon.log().count("[tls.certificate_expir"), 2)

        renewed = self.issue("hook", 800)
        wait_for(lambda: ssl.get_server_certificate(("127.0.0.1", port)) == renewed, "the new certificate", interval=0.2, tolerate=(OSError,))
        self.await_conditions("hook")

    def test_a_bundle_lasts_as_long_as_its_last_authority_and_a_short_life_warns_late(self) -> None:
        clock = WallClock(self.daemon)
        self.daemon.write("bundle.pem", self.issue("old", 1) + self.issue("new", 20))
        clock.set(14 * DAY)
        self.daemon.deploy("out", connector("out", "http_sink", "s/t", config=f'url = "https://127.0.0.1:{reserve_port()}/"\ntls.ca_file = "../bundle.pem"'))
        self.daemon.start()
        self.assertFalse(happens_within(lambda: self.conditions("out"), 2))
        clock.set(16 * DAY)
        self.await_conditions("out", "tls.certificate_expiring")

    def test_the_daemon_reports_its_own_certificate(self) -> None:
        clock = WallClock(self.daemon)
        self.issue("api", 365)
        self.daemon.write_config("", 'tls = { cert_file = "api.pem", key_file = "api.key" }', "run")
        self.daemon.api_socket = self.daemon.data / "sluice.sock"
        self.daemon.start()
        self.assertIn("\nsluice_certificate_expiring 0\n", self.daemon.request("GET", "/metrics"))
        clock.set(340 * DAY)
        self.assertEqual([problem["code"] for problem in self.daemon.get("problems")["problems"]], ["tls.certificate_expiring"])
        self.assertIn("\nsluice_certificate_expiring 1\n", self.daemon.request("GET", "/metrics"))


class SqliteFile(Case):
    def setUp(self) -> None:
        super().setUp()
        self.database = self.root / "out.db"
        self.start("out", connector("out", "sqlite_sink", "s/t", config='path = "../out.db"\ntable = "t"'))
        self.deliver(1)

    def deliver(self, number: int) -> None:
        self.daemon.post("topics/s/t/records", payload=f'{{"id": {number}}}')
        wait_for(lambda: self.daemon.delivered("out") == number, f"row {number}")

    def test_rows_go_to_a_new_file_after_a_deletion(self) -> None:
        for file in self.root.glob("out.db*"):
            file.unlink()
        self.deliver(2)
        self.assertEqual(rows(self.database), [2])
        self.await_conditions("out", "sqlite.file_replaced")
        self.daemon.cli("connector", "acknowledge", "out")
        self.await_conditions("out")

    def test_a_moved_file_keeps_its_rows_and_its_successor_gets_none_of_them(self) -> None:
        with contextlib.closing(sqlite3.connect(self.root / "other.db")) as other:
            other.executescript("CREATE TABLE t (id INTEGER); INSERT INTO t VALUES (100)")
        self.database.rename(self.root / "old.db")
        (self.root / "other.db").rename(self.database)
        self.deliver(2)
        self.assertEqual((rows(self.root / "old.db"), rows(self.database)), ([1], [2, 100]))

    def test_a_file_that_is_moved_before_a_stop_keeps_its_rows(self) -> None:
        self.database.rename(self.root / "old.db")
        self.daemon.stop()
        self.assertEqual(rows(self.root / "old.db"), [1])

    def test_an_idle_sink_completes_a_moved_file(self) -> None:
        self.database.rename(self.root / "old.db")
        wait_for(lambda: (self.root / "out.db-wal").stat().st_size == 0, "the checkpoint")
        self.assertEqual(rows(self.root / "old.db"), [1])
        self.deliver(2)
        self.assertEqual((rows(self.root / "old.db"), rows(self.database)), ([1], [2]))

    def test_a_deleted_wal_loses_no_row(self) -> None:
        (self.root / "out.db-wal").unlink()
        self.deliver(2)
        self.assertEqual(rows(self.database), [1, 2])

    def test_a_paused_sink_notices_the_deletion(self) -> None:
        self.daemon.cli("connector", "pause", "out")
        self.database.unlink()
        self.await_conditions("out", "sqlite.file_replaced")


class SqliteMirrorFile(Case):
    def create_file(self) -> None:
        with contextlib.closing(sqlite3.connect(self.root / "out.db")) as database:
            database.executescript("PRAGMA journal_mode = WAL; CREATE TABLE t (id INTEGER PRIMARY KEY)")

    def deliver(self, number: int) -> None:
        event = {"op": "c", "before": None, "after": {"id": number}, "source": {"schema": "public", "table": "t"}}
        self.daemon.post("topics/s/t/records", key=json.dumps({"id": number}), payload=json.dumps(event))
        wait_for(lambda: self.daemon.delivered("out") == number, f"row {number}")

    def test_an_idle_mirror_completes_a_moved_file(self) -> None:
        self.create_file()
        self.start("out", connector("out", "sqlite_sink", "s/t", config='path = "../out.db"\nmode = "cdc"'))
        self.deliver(1)
        (self.root / "out.db").rename(self.root / "old.db")
        wait_for(lambda: (self.root / "out.db-wal").stat().st_size == 0, "the checkpoint")
        self.create_file()
        self.deliver(2)
        self.assertEqual((rows(self.root / "old.db"), rows(self.root / "out.db")), ([1], [2]))


class AuthorsCheck(Case):
    def test_a_python_check_runs_while_its_connector_is_paused(self) -> None:
        self.daemon.write("quota.py", QUOTA)
        self.daemon.write("meter", "3")
        self.start("out", connector("out", "quota_sink", "s/t", config='meter = "../meter"\ntoken = "hush"').replace("quota_sink", str(self.root / "quota.py")))
        self.daemon.cli("connector", "pause", "out")
        self.await_conditions("out", "quota.low")
        self.assertEqual(self.conditions("out")["quota.low"]["text"], "*** has 3 requests left")
        self.assertEqual((self.daemon.status("out")["health"], self.daemon.status("out")["plugin_metrics"]), ("warning", {"quota_left": 3}))
        self.daemon.write("meter", "broken")
        self.await_conditions("out", "quota.low", "pipeline.check_failed")
        self.daemon.write("meter", "50")
        self.await_conditions("out")
        self.assertEqual(self.daemon.status("out")["plugin_metrics"], {"quota_left": 50})

    def test_a_failing_check_takes_a_rotated_secret_only_after_the_snapshot(self) -> None:
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + '[reload]\ninterval = "100ms"\n')
        self.daemon.write("snapshot.py", SNAPSHOT)
        self.daemon.write("phase", "snapshot")
        self.daemon.write("token", "first-token-111")
        config = f'phase = "../phase"\ntoken = "${{file:{self.root}/token}}"'
        self.start("in", connector("in", "snapshot_source", "s/t", config=config).replace("snapshot_source", str(self.root / "snapshot.py")))
        self.daemon.cli("connector", "pause", "in")  # a running connector is checked only every five minutes
        self.await_conditions("in", "pipeline.check_failed")
        self.daemon.write("token", "second-token-222")
        self.assertFalse(happens_within(lambda: "connector in changed" in self.daemon.log(), 2))
        self.daemon.write("phase", "streaming")
        self.daemon.cli("connector", "resume", "in")
        wait_for(lambda: self.daemon.status("in")["tables"][0]["state"] == "streaming", "the end of the snapshot")
        self.daemon.cli("connector", "pause", "in")
        self.daemon.wait_for_log("connector in changed")


if __name__ == "__main__":
    main()
